#pragma once

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/service/keys/local_keys.hpp"

// How the watches of handles reach the `watch_table`, and the ends of actors its members. All functions are thread-safe.

namespace troupe::cluster {

using shared_hub = std::shared_ptr<const cluster_hub>;

/// Adds what this node knows of a watched actor, at the moment at which the watch begins.
using life_finder = std::function<void(wire::Life&)>;

/// Whether this thread runs the handler of a stored key, and the watcher may be that key. The two functions below must then
/// be called at once, so that the commit of the request has their change. They hold it back like any other effect.
[[nodiscard]] bool may_be_recorded(const std::shared_ptr<detail::service_client>& watcher);
/// `record` names the watched actor. See `actor_ref::watch`.
[[nodiscard]] error start_watch(const shared_hub& hub, wire::Watch record,
                                const std::shared_ptr<detail::service_client>& watcher,
                                const detail::any_value& notice, life_finder find_life = {});
void cancel_watch(const shared_hub& hub, wire::Watch record,
                  const std::shared_ptr<detail::service_client>& watcher);

/// Needs the lock of the cell. Returns its `Life`. Without one, it gets `new_life` unless that is 0.
std::uint64_t mark_life(const shared_hub& hub, detail::entity_cell& cell, std::uint64_t new_life);
[[nodiscard]] std::uint64_t random_life(const cluster_hub& hub);
void set_end(wire::Life& life, const detail::key_end& end);

[[nodiscard]] std::shared_ptr<const detail::actor_network> make_actor_network(
    const shared_hub& hub);

}  // namespace troupe::cluster
