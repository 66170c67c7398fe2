#pragma once

#include <map>

#include "actors/cluster/open_call.hpp"

namespace troupe::cluster {

/// Brings the invalidations of this node's caches to the other members.
class call_invalidations {
 public:
  using starter = std::function<void(call_request&&)>;

  call_invalidations(cluster_context& context, service_directory& directory, starter start)
      : context_(context), directory_(directory), start_(std::move(start)) {}

  /// Sends this order to each other member that offers its service, and logs those that do not confirm it.
  void broadcast(wire::Call order);

 private:
  struct receiver {
    std::uint32_t open = 0;
    bool has_overflow = false;  // One order for all responses follows the open ones.
  };

  void send(const wire::Call& order);

  cluster_context& context_;
  service_directory& directory_;
  starter start_;
  std::map<std::pair<std::string, std::string>, receiver> receivers_;  // by member and service
};

}  // namespace troupe::cluster
