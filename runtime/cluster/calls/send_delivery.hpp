#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "actors/cluster/calls/outgoing_sends.hpp"
#include "runtime/cluster/calls/send_order.hpp"

namespace troupe::cluster {

/// Does what the `send_order` leaves to the cluster's actor. It begins calls and groups of sends in their turn, and asks what
/// has become of the sends of a stream whose link has ended. That question goes like any call, so another member may relay it.
class send_delivery {
 public:
  /// The receiver of a stream remembers it for at least this long after its end.
  static constexpr duration stream_retention = std::chrono::minutes(5);

  send_delivery(cluster_parts parts, std::shared_ptr<send_order> order)
      : parts_(parts), order_(std::move(order)), groups_(parts) {}

  /// Like `outgoing_calls::start`. A request with sends is one for `outgoing_sends::start`.
  void start(call_request&& request);
  /// Its link was closed.
  void settle(const stream_name& name);
  /// Takes the next step that is due. Returns false if there was none.
  [[nodiscard]] bool advance();
  void tick();
  [[nodiscard]] time_point next_due() const;
  [[nodiscard]] bool empty() const { return !order_->has_entries(); }

 private:
  struct closed_stream {
    stream_name name;
    std::uint32_t questions = 0;
  };

  void ask(closed_stream closed);
  void receive(closed_stream closed, const wire::Reply& reply);

  cluster_parts parts_;
  std::shared_ptr<send_order> order_;
  outgoing_sends groups_;
  std::multimap<time_point, closed_stream> due_streams_;
};

}  // namespace troupe::cluster
