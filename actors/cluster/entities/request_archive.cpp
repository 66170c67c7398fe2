#include "actors/cluster/entities/request_archive.hpp"

#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstdint>
#include <format>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/cluster/cluster_context.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {
namespace {

using kept_request = wire::KeptRequests::Request;

// For the name of its lease, its header and its entry in the primary key.
constexpr std::uint64_t overhead_bytes_per_row = 100;

std::string name_at(std::string_view prefix, std::int64_t time_ms) {
  return std::format("{}{:013}", prefix, std::max<std::int64_t>(time_ms, 0));
}

std::int64_t start_of_period(std::int64_t time_ms) {
  return time_ms - time_ms % request_archive::period.count();
}

std::string request_row(std::int64_t period_ms, request_archive::key_hash key) {
  return concat({name_at(request_archive::request_prefix, period_ms), "/",
                 hex_number(key.first, 16), hex_number(key.second, 16)});
}

std::string page_row(const wire::KeptRequests& head) {
  return concat({name_at(request_archive::response_prefix, head.written_ms()), "-",
                 std::to_string(head.page())});
}

request_archive::key_hash hash_of(const kept_request& kept) {
  if (kept.shared_id() != 0) return {kept.shared_id_high(), kept.shared_id()};
  return {kept.id_high(), kept.id()};
}

bool has_expired(const wire::KeptRequests::Period& part, std::int64_t now_ms) {
  return part.start_ms() < start_of_period(now_ms - request_retention.count());
}

// Without its page, it stays as an erasure leaves it.
result<kept_request> with_response(const wire::KeptRequests& entry, const key_rows& rows) {
  const auto row = rows.find(page_row(entry));
  if (row == rows.end()) return entry.requests(0);
  const result<wire::KeptRequests> page = parse_kept_requests(row->second);
  if (!page) return page.error();
  const auto whole = std::ranges::find(page->requests(), hash_of(entry.requests(0)), hash_of);
  return whole == page->requests().end() ? entry.requests(0) : *whole;
}

}  // namespace

result<wire::KeptRequests> parse_kept_requests(const std::string& row) {
  wire::KeptRequests parsed;
  if (parsed.ParseFromString(row) && parsed.version() <= kept_requests_version) return parsed;
  return error{errc::bad_config, "the kept requests of the key are damaged, or of a newer release"};
}

void erase_kept_response(kept_request& kept) {
  if (kept.outcome() == kept_request::RESPONSE && !kept.response().empty())
    kept.set_outcome(kept_request::ERASED);
  kept.set_response(kept.outcome() == kept_request::REFUSAL ? "the request was refused" : "");
}

request_archive::request_archive(wire::KeptRequests& senders) {
  head_.mutable_periods()->Swap(senders.mutable_periods());
  head_.set_erased_ms(senders.erased_ms());
  senders.clear_erased_ms();
}

void request_archive::add(const wire::KeptRequests& page, key_rows& rows) {
  const std::int64_t start_ms = start_of_period(page.written_ms());
  auto& periods = *head_.mutable_periods();
  const auto found = std::ranges::find(periods, start_ms, &wire::KeptRequests::Period::start_ms);
  wire::KeptRequests::Period& part = found != periods.end() ? *found : *periods.Add();
  part.set_start_ms(start_ms);
  const auto write = [&](const std::string& name, const wire::KeptRequests& content) {
    const std::string& row = rows[name] = content.SerializeAsString();
    part.set_bytes(part.bytes() + name.size() + row.size() + overhead_bytes_per_row);
  };
  wire::KeptRequests entry;
  entry.set_version(kept_requests_version);
  entry.set_page(page.page());
  entry.set_written_ms(page.written_ms());
  kept_request& bare = *entry.add_requests();
  bool has_responses = false;
  for (const kept_request& kept : page.requests()) {
    bare = kept;
    erase_kept_response(bare);
    has_responses |= bare.response() != kept.response();
    write(request_row(start_ms, hash_of(kept)), entry);
  }
  if (has_responses) write(page_row(page), page);
}

void request_archive::forget_old(std::int64_t now_ms) {
  if (empty()) return;
  auto& periods = *head_.mutable_periods();
  const auto is_old = [now_ms](const auto& part) { return has_expired(part, now_ms); };
  periods.erase(std::remove_if(periods.begin(), periods.end(), is_old), periods.end());
  if (empty()) head_.clear_erased_ms();
}

void request_archive::erase_responses(std::int64_t until_ms) {
  if (!empty()) head_.set_erased_ms(std::max(until_ms, head_.erased_ms()));
}

std::uint64_t request_archive::bytes(std::int64_t now_ms) const {
  std::uint64_t total = 0;
  for (const wire::KeptRequests::Period& part : head_.periods())
    total += has_expired(part, now_ms) ? 0 : part.bytes();
  return total;
}

std::vector<std::string> request_archive::rows_to_read(const std::set<key_hash>& keys) const {
  std::vector<std::string> names;
  for (const wire::KeptRequests::Period& part : head_.periods()) {
    for (const key_hash& key : keys) names.push_back(request_row(part.start_ms(), key));
  }
  return names;
}

std::vector<std::string> request_archive::pages_to_read(const key_rows& rows) {
  std::set<std::string> names;
  for (const auto& [name, row] : rows) {
    if (const auto entry = parse_kept_requests(row)) names.insert(page_row(*entry));
  }
  return {names.begin(), names.end()};
}

result<wire::KeptRequests> request_archive::requests_in(const key_rows& rows,
                                                        std::int64_t now_ms) const {
  wire::KeptRequests found;
  for (const auto& [name, row] : rows) {
    if (!name.starts_with(request_prefix)) continue;
    const result<wire::KeptRequests> entry = parse_kept_requests(row);
    if (!entry) return entry.error();
    if (entry->requests().empty() || entry->written_ms() < now_ms - request_retention.count())
      continue;
    const result<kept_request> kept =
        entry->written_ms() > erased_ms() ? with_response(*entry, rows) : entry->requests(0);
    if (!kept) return kept.error();
    *found.add_requests() = *kept;
  }
  return found;
}

std::string request_archive::end_of_old_requests(std::int64_t now_ms) {
  return name_at(request_prefix, start_of_period(now_ms - request_retention.count()));
}

std::string request_archive::end_of_old_responses(std::int64_t now_ms) const {
  return name_at(response_prefix, std::max(now_ms - request_retention.count(), erased_ms() + 1));
}

}  // namespace troupe::cluster
