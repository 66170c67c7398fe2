#pragma once

#include <troupe/module/actor_clock.hpp>
#include <troupe/module/open_requests.hpp>

#include <memory>

#include "runtime/apps/discovery/completion.hpp"
#include "runtime/apps/discovery/node_directory.hpp"

namespace troupe::chaos {

/// A request on its way from one node to another. It carries the remaining time instead of the
/// deadline, because the clocks of the nodes may differ.
struct peer_request {
  discovery_request request;
  content_hash input;
  duration remaining{0};
};

using peer_ingress_actor =
    caf::typed_actor<caf::replies_to<peer_request>::with<discovery_result_ptr>>;

/// Receives requests from other nodes and passes them to its own coordinator router.
class peer_ingress_state {
 public:
  using handle = peer_ingress_actor;
  static constexpr const char* name = "peer_door";

  peer_ingress_state(handle::pointer self, std::shared_ptr<const detail::node_directory> directory,
                     actor_clock time);
  handle::behavior_type make_behavior();

 private:
  handle::pointer self_;
  std::shared_ptr<const detail::node_directory> directory_;
  actor_clock time_;
};

/// Asks the client actor of a node to forward a request to another node.
struct forward_request {
  peer_ingress_actor to;  // reached over the link
  discovery_request request;
  content_hash input;
  time_point deadline;  // on the clock of this node
  std::shared_ptr<detail::completion> caller;
};

using peer_client_actor =
    caf::typed_actor<caf::reacts_to<forward_request>, caf::reacts_to<tick_atom>>;

/// Forwards requests to other nodes. Requests that time out are answered here. This uses a table
/// instead of CAF's request timeouts, because each of those would be a simulated event that usually
/// has nothing to do.
class peer_client_state {
 public:
  using handle = peer_client_actor;
  static constexpr const char* name = "peer_client";

  peer_client_state(handle::pointer self, actor_clock time) : self_(self), time_(std::move(time)) {}
  handle::behavior_type make_behavior();

 private:
  /// What must be known about a request when its response arrives.
  struct sent_request {
    request_id id;
    content_hash input;
    time_point deadline;
  };

  void send(forward_request& forwarded);
  void on_result(std::uint64_t key, const sent_request& request,
                 const discovery_result_ptr& result);
  void tick();
  void arm(time_point now);

  handle::pointer self_;
  actor_clock time_;
  open_requests<detail::completion_promise> open_;
  time_point next_wake_up_ = time_point::max();
  std::uint32_t pending_timers_ = 0;  // set, but not fired yet
};

}  // namespace troupe::chaos

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::chaos::peer_request)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::chaos::forward_request)
