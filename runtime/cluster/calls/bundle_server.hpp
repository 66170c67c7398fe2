#pragma once

#include <atomic>
#include <cstdint>

#include "messages/cluster.pb.h"
#include "runtime/cluster/transport/link_home.hpp"

namespace troupe::cluster {

/// Brings the batches of the bundles that arrive on one link to their mailboxes or workers, and sends their outcomes.
///
/// Thread-safe.
class bundle_server {
 public:
  bundle_server(link& owner, link_home& home) : link_(&owner), home_(&home) {}

  /// After false, the bundle is unchanged, and needs a decision of the cluster's actor.
  [[nodiscard]] bool serve(wire::SendBundle& bundle, link_work& work);
  /// For the actor, which then serves each batch as if it had come alone. The bundle is valid.
  void serve_by_actor(const wire::SendBundle& bundle, cluster_state& state);

 private:
  class arrived_bundle;
  /// What the sender knows a batch by.
  struct batch_name {
    std::uint64_t id = 0;
    std::uint64_t tag = 0;
  };

  /// Without `reply`, all sends of the batch have succeeded.
  void write(batch_name name, const wire::Reply* reply);
  /// The same behind the messages of its handlers. The batch keeps its slot until then, so that a node which drains waits.
  void respond(batch_name name, const wire::Reply* reply, call_slots::slot slot);

  link* link_;
  link_home* home_;
  std::atomic<std::uint32_t> open_ = 0;
};

}  // namespace troupe::cluster
