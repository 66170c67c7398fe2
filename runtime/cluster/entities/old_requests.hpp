#pragma once

#include <troupe/sql.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::cluster {

/// Conditions on a row of `troupe_values`: the two rings of `kept_requests`.
inline constexpr std::string_view page_rows = "key BETWEEN 'requests/0' AND 'requests/999'";
inline constexpr std::string_view large_page_rows =
    "key BETWEEN 'responses/0' AND 'responses/99999'";

/// Deletes what stored keys remember of requests with idempotency keys, once that has expired or is erased.
/// It is for one transaction of the caller, blocks, and throws `sql_error`.
class old_requests {
 public:
  /// Conditions on the lease `name`: whether it has rows of the rings of `kept_requests`, or of a `request_archive`.
  [[nodiscard]] static std::string has_pages();
  [[nodiscard]] static std::string has_archive();

  old_requests(store::sql_connection& connection, std::int64_t now_ms)
      : connection_(connection), now_ms_(now_ms) {}

  /// The key's lease must be locked. Returns when the next page expires, or `nullopt` if none is left.
  [[nodiscard]] std::optional<std::int64_t> sweep_pages(const std::string& lease);
  /// Needs no lock, since no owner writes such rows. Returns false if some are left because the transaction is full.
  [[nodiscard]] bool sweep_archive(const std::string& lease);

 private:
  store::sql_connection& connection_;
  std::int64_t now_ms_;
  std::size_t deleted_rows_ = 0;  // of archives
};

}  // namespace troupe::cluster
