#include "runtime/cluster/entities/old_requests.hpp"

#include <troupe/result.hpp>
#include <troupe/sql.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <format>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/entities/kept_requests.hpp"
#include "actors/cluster/entities/request_archive.hpp"
#include "messages/cluster.pb.h"
#include "runtime/store/leases.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_deleted_rows = 5000;

// Only a range uses the primary key, and a key may have millions of rows.
std::string has_rows(std::string_view range) {
  return concat({"EXISTS (SELECT 1 FROM troupe_values WHERE lease = name AND ", range, ")"});
}

std::string range_of_archive(std::string_view prefix) {
  return std::format("key BETWEEN '{0}0' AND '{0}9999999999999'", prefix);
}

}  // namespace

std::string old_requests::has_pages() {
  return concat({"(", has_rows(page_rows), " OR ", has_rows(large_page_rows), ")"});
}

// The rows of requests outlast those of their responses.
std::string old_requests::has_archive() {
  return has_rows(range_of_archive(request_archive::request_prefix));
}

std::optional<std::int64_t> old_requests::sweep_pages(const std::string& lease) {
  constexpr std::string_view select =
      "SELECT key, substr(value, 1, 32) FROM troupe_values WHERE lease = $1 AND ";
  std::optional<std::int64_t> next_ms;
  std::vector<store::sql_value> expired{lease};
  const store::sql_rows rows = connection_.execute(
      concat({select, page_rows, " UNION ALL ", select, large_page_rows}), {lease});
  for (const std::vector<std::string>& row : rows) {
    const std::int64_t expiry_ms =
        kept_requests::expiry_of_page(row.at(1)).value_or(now_ms_ + request_retention.count());
    if (expiry_ms < now_ms_) {
      expired.emplace_back(row.at(0));
    } else {
      next_ms = std::min(next_ms.value_or(INT64_MAX), expiry_ms + 1);
    }
  }
  if (expired.size() > 1) {
    connection_.execute_list(concat({"DELETE FROM troupe_values WHERE lease = $1 AND key IN (",
                                     store::parameter_list(2, expired.size() - 1), ")"}),
                             expired);
  }
  return next_ms;
}

bool old_requests::sweep_archive(const std::string& lease) {
  if (deleted_rows_ >= max_deleted_rows) return false;
  result<wire::KeptRequests> senders = parse_kept_requests(
      store::read_value(connection_, lease, kept_requests::senders_row).value_or(""));
  const request_archive archive = senders ? request_archive(*senders) : request_archive();
  const std::array ranges{
      std::pair(request_archive::response_prefix, archive.end_of_old_responses(now_ms_)),
      std::pair(request_archive::request_prefix, request_archive::end_of_old_requests(now_ms_))};
  for (const auto& [prefix, end] : ranges) {
    const store::sql_rows deleted = connection_.execute(
        "DELETE FROM troupe_values WHERE lease = $1 AND key IN (SELECT key FROM troupe_values "
        "WHERE lease = $1 AND key > $2 AND key < $3 ORDER BY key LIMIT $4) RETURNING 1",
        {lease, std::string(prefix), end,
         static_cast<std::int64_t>(max_deleted_rows - deleted_rows_)});
    deleted_rows_ += deleted.size();
  }
  return deleted_rows_ < max_deleted_rows;
}

}  // namespace troupe::cluster
