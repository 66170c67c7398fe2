#pragma once

#include <map>

#include "actors/cluster/calls/open_call.hpp"

namespace troupe::cluster {

/// Keeps members from serving cached responses that another member has invalidated.
///
/// A member that has missed an invalidation, because it was down or did not confirm it, is later told to forget all
/// responses of that service. The sender may be gone by then, so a node that was declared down also empties its own
/// caches when it is up again.
class call_invalidations {
 public:
  using starter = std::function<void(call_request&&)>;

  call_invalidations(cluster_context& context, membership& members, starter start)
      : context_(context), members_(members), start_(std::move(start)) {}

  /// Sends this order to each other member that offers its service, and logs those that do not confirm it.
  void broadcast(wire::Call order);
  /// To be called several times in a heartbeat interval.
  void tick();

 private:
  struct receiver {
    std::uint32_t open = 0;
    bool has_missed = false;  // One order for all responses follows the open ones.
    time_point next_repeat = {};
  };
  using receiver_map = std::map<std::pair<std::string, std::string>, receiver>;

  void send(receiver_map::iterator entry, const wire::Call& order);
  void settle(receiver_map::iterator entry);

  cluster_context& context_;
  membership& members_;
  starter start_;
  receiver_map receivers_;       // by member and service
  std::uint64_t evictions_ = 0;  // after which this node has emptied its caches
};

}  // namespace troupe::cluster
