#pragma once

#include <troupe/sql.hpp>

#include <optional>
#include <set>

#include "actors/cluster/cluster_context.hpp"
#include "actors/cluster/entities/pending_entry.hpp"

// Reads the pending work of all stored keys by the indexes of the store.
// All functions are for a transaction of the caller. They block, and throw `sql_error`.

namespace troupe::cluster {

struct pending_filter {
  std::string service = {};             // empty for all
  std::optional<std::string> key = {};  // It needs `service`.
  // Dead letters from this period, with both ends.
  std::int64_t from_ms = 0;
  std::int64_t to_ms = INT64_MAX;
  std::size_t limit = SIZE_MAX;  // of the entries on a page; at least 1
};

/// It has about 256 entries or 4 MiB, and only `limit` divides the row of a key. It may be empty before the end.
struct pending_page {
  std::vector<pending_entry> entries = {};
  std::string next = {};  // the cursor of the next page, in hexadecimal digits; empty at the end
};

/// Sends, and then all timers. Both throw `bad_input` for a cursor that is neither empty nor from a page.
[[nodiscard]] pending_page list_pending_work(store::sql_connection& connection,
                                             const pending_filter& filter,
                                             const std::string& cursor);
/// The oldest come first.
[[nodiscard]] pending_page list_dead_letters(store::sql_connection& connection,
                                             const pending_filter& filter,
                                             const std::string& cursor);

struct pending_count {
  std::string service;
  std::string receiver;  // empty for timers
  std::uint64_t count = 0;
  std::uint64_t in_backlog = 0;  // a part of `count`
  std::int64_t oldest_ms = 0;
  std::string reason = {};  // why one of them has failed several times
};

struct pending_census {
  static constexpr std::int64_t max_keys = 5000;  // of one service, with the oldest work
  static constexpr std::int64_t max_letters = 100'000;

  std::vector<pending_count> pending = {};                 // sends, and timers that are due
  std::map<std::string, std::uint64_t> dead_letters = {};  // by service
  bool is_partial = false;                                 // A limit was reached.
};

/// It includes services that no member runs. Its times are on the current scale of the clock.
[[nodiscard]] pending_census count_pending_work(store::sql_connection& connection,
                                                std::int64_t now_ms,
                                                const wall_clock& clock = wall_clock());

/// Like DROP_WORK, but within a transaction of the caller. It fences the owner of the key, if one runs.
/// Returns whether the entry was there.
bool drop_without_owner(store::sql_connection& connection, const pending_entry& entry);

/// Those of these keys that a send may reach again. If too many keys have sends to tell, that is all.
[[nodiscard]] std::set<std::string> find_addressed_keys(store::sql_connection& connection,
                                                        const std::set<std::string>& leases);

/// Executes `find_watches`.
[[nodiscard]] store_response find_watches(store::sql_connection& connection,
                                          const store_request& search);
/// Executes `find_due_keys`.
[[nodiscard]] store_response find_due_keys(store::sql_connection& connection,
                                           const store_request& search);

}  // namespace troupe::cluster
