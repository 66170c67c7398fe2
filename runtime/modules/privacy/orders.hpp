#pragma once

#include <troupe/store.hpp>

#include "runtime/modules/privacy/catalog.hpp"
#include "runtime/modules/privacy/operations.hpp"

// The module's tables, and how an export or erasure reaches the nodes: it stands in privacy_orders until each
// running node has replied. Then its subject and the replies are removed, and only its number and time stay.

namespace troupe::privacy {

/// An order waits for a node whose last heartbeat is younger than this.
inline constexpr std::chrono::milliseconds node_life(15'000);
inline constexpr int reply_format = 1;

[[nodiscard]] std::vector<migration> privacy_migrations();
[[nodiscard]] std::vector<data_declaration> privacy_declarations();

struct order_outcome {
  // Each has "node", "records", "cleared", "problems", and the "members" of its cluster.
  std::vector<json> replies;
  std::vector<std::string> down;          // nodes that have stopped, or no longer report
  std::vector<std::string> unresponsive;  // nodes that report, but have not replied in time
};

/// `kind` is "export" or "erase". `erasure` is the number for `data_subject::redact`. Blocks.
[[nodiscard]] order_outcome ask_nodes(const privacy_request& request, const char* kind,
                                      const std::string& subject, std::int64_t erasure);

/// Ends the orders whose command has died, and forgets nodes that have been gone for 30 days.
void remove_abandoned(sql_connection& connection);

/// The number in the first column of the first row.
[[nodiscard]] inline std::int64_t number_in(const store::sql_rows& rows) {
  return std::stoll(rows.at(0).at(0));
}

}  // namespace troupe::privacy
