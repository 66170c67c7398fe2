#pragma once

#include <troupe/result.hpp>

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/cluster_context.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// How long an idempotency key holds at least.
inline constexpr std::chrono::milliseconds request_retention = std::chrono::hours(24);
inline constexpr std::uint32_t kept_requests_version = 1;

/// Returns `bad_config` for a row that this release cannot read.
[[nodiscard]] result<wire::KeptRequests> parse_kept_requests(const std::string& row);
/// What stays of it tells a retry that it has run.
void erase_kept_response(wire::KeptRequests::Request& kept);

/// The requests with idempotency keys that have left the ring of `kept_requests` before their time is over. They are
/// only in the store, and this class knows in which rows:
///
///   requests-at/PERIOD/HASH    one request, without its response
///   responses-at/TIME-NUMBER   its page as it was in the ring, unless that has no responses
///
/// Both kinds of names begin with a time, so what has expired or is erased is one range of rows.
/// runtime/cluster/entities/old_requests.hpp deletes it.
class request_archive {
 public:
  using key_hash = std::pair<std::uint64_t, std::uint64_t>;  // the high half first

  /// A lookup reads one row for each period that has requests.
  static constexpr std::chrono::milliseconds period = std::chrono::hours(4);
  static constexpr std::string_view request_prefix = "requests-at/";
  static constexpr std::string_view response_prefix = "responses-at/";

  request_archive() = default;
  /// Moves its fields out of the row for all senders.
  explicit request_archive(wire::KeptRequests& senders);
  /// Those fields, to be appended to that row.
  [[nodiscard]] std::string fields() const { return head_.SerializeAsString(); }

  /// Puts the rows for a page into `rows`.
  void add(const wire::KeptRequests& page, key_rows& rows);
  void forget_old(std::int64_t now_ms);
  /// Of all pages that it has, none of which is later than this.
  void erase_responses(std::int64_t until_ms);

  [[nodiscard]] bool empty() const { return head_.periods().empty(); }
  [[nodiscard]] std::int64_t erased_ms() const { return head_.erased_ms(); }
  /// An estimate of the space of its periods that have not expired.
  [[nodiscard]] std::uint64_t bytes(std::int64_t now_ms) const;

  /// A lookup reads these rows, then the `pages_to_read` of what it has got, and passes all to `requests_in`.
  [[nodiscard]] std::vector<std::string> rows_to_read(const std::set<key_hash>& keys) const;
  [[nodiscard]] static std::vector<std::string> pages_to_read(const key_rows& rows);
  /// Returns a message with only those requests that have not expired.
  [[nodiscard]] result<wire::KeptRequests> requests_in(const key_rows& rows,
                                                       std::int64_t now_ms) const;

  /// The rows from the prefix of their kind to before these names may be deleted.
  [[nodiscard]] static std::string end_of_old_requests(std::int64_t now_ms);
  [[nodiscard]] std::string end_of_old_responses(std::int64_t now_ms) const;

 private:
  wire::KeptRequests head_;  // with only `periods` and `erased_ms`
};

}  // namespace troupe::cluster
