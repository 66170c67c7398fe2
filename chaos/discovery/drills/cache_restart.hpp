#pragma once

#include <optional>
#include <utility>

#include "chaos/discovery/drills/node_session.hpp"

// Parts of the drills of the cache that choose their own settings, so that they need no luck with those of
// the scenario. Each of them restarts the node, and its drill ends with `restore_cache`.

namespace troupe::chaos {

void check_lifetimes(node_session& node);
void check_store_limits(node_session& node);
void check_warming_histories(node_session& node);

/// Returns a session that knows the new settings.
inline node_session restart_with_cache(node_session& node,
                                       std::optional<simulated_discovery_node::cache_setup> setup) {
  node.node().replace_cache_setup(std::move(setup));
  node.node().restart();
  node.wait_until([&] { return node.node().is_up(); }, 10s, "a node starts again");
  return {node.world(), node.number(), node.rng, node.invariant()};
}

inline void restore_cache(node_session& node) { restart_with_cache(node, std::nullopt); }

}  // namespace troupe::chaos
