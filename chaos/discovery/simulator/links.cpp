#include "chaos/discovery/simulator/links.hpp"

#include <utility>

#include "chaos/engine/world/faulty_channel.hpp"

namespace troupe::chaos {

namespace {

/// One direction of a link.
class link_direction final : public message_channel {
 public:
  link_direction(world& world, network& network, fault_target target)
      : world_(world),
        network_(network),
        target_(std::move(target)),
        faults_(world.faults().faults_at(target_)) {}

  void pass(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
            caf::execution_unit*) override {
    if (world_.recorder().is_tracing() && message->content().match_elements<peer_request>()) {
      world_.recorder().add_step(message->content().get_as<peer_request>(0).request.id.value,
                                 {world_.clock().now(), target_.text(), "forwarded request"});
    }
    message_delivery delivery(target_, *message);
    if (world_.faults().any_on()) world_.faults().decide(delivery, faults_);
    if (delivery.lost || delivery.kills_receiver) return;
    message = world_.faults().apply(delivery.changes, std::move(message));
    const auto link_delay = network_.random_delay();
    for (std::uint32_t copy = 1; copy < delivery.copies; ++copy) {
      send(receiver, copy_of(*message), delivery, link_delay);
    }
    send(receiver, std::move(message), delivery, link_delay);
  }

 private:
  void send(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
            const message_delivery& delivery, duration link_delay) {
    auto deliver =
        delayed_delivery(std::move(message), [receiver](caf::mailbox_element_ptr delayed) {
          receiver->enqueue(std::move(delayed), nullptr);
        });
    if (delivery.holder != nullptr) return delivery.holder->hold(std::move(deliver));
    world_.clock().call_after(link_delay + delivery.delay, std::move(deliver));
  }

  world& world_;
  network& network_;
  const fault_target target_;
  const target_faults faults_;
};

/// The connection from one node to another. Responses return through the opposite direction.
class link_channel final : public message_channel {
 public:
  link_channel(world& world, network& network, std::uint32_t from, std::uint32_t to)
      : outbound_(world, network, link_target(from, to)),
        inbound_(std::make_shared<link_direction>(world, network, link_target(to, from))) {}

  void pass(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
            caf::execution_unit*) override {
    if (message->sender && message->mid.is_request()) {
      auto response_address =
          interpose(*receiver->home_system, caf::actor_cast<caf::actor>(message->sender), inbound_);
      message->sender = caf::actor_cast<caf::strong_actor_ptr>(response_address);
    }
    outbound_.pass(receiver, std::move(message), nullptr);
  }

 private:
  link_direction outbound_;
  std::shared_ptr<link_direction> inbound_;
};

}  // namespace

peer_ingress_actor network::link(const peer_ingress_actor& ingress, std::uint32_t from,
                                 std::uint32_t to) {
  return caf::actor_cast<peer_ingress_actor>(
      interpose(ingress->home_system(), caf::actor_cast<caf::actor>(ingress),
                std::make_shared<link_channel>(world_, *this, from, to)));
}

}  // namespace troupe::chaos
