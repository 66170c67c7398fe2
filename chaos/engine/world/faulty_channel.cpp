#include "chaos/engine/world/faulty_channel.hpp"

#include <troupe/module/actor_base.hpp>

#include <cstdlib>
#include <stdexcept>
#include <utility>

#include "chaos/engine/system/message_controls.hpp"
#include "messages/respond.hpp"

namespace troupe::chaos {

namespace {

/// Faults may affect requests and messages about their results, but not those that hold the
/// supervision tree together.
bool is_work(const fault_target& receiver, const caf::mailbox_element& message,
             const message_controls& messages) {
  return message.mid.is_request() || receiver.kind == actor_kind::program ||
         messages.is_work(message);
}

void dispatch(const std::shared_ptr<job_gate>& gate, const caf::strong_actor_ptr& receiver,
              caf::mailbox_element_ptr message, caf::execution_unit* context) {
  if (gate && message->mid.is_request()) return gate->accept(std::move(message), false);
  receiver->enqueue(std::move(message), context);
}

/// Applies changes and delays to the responses of an actor.
class response_channel final : public message_channel {
 public:
  response_channel(faulty_world& world, caf::strong_actor_ptr requester, message_changes changes,
                   duration delay)
      : world_(world),
        requester_(std::move(requester)),
        changes_(std::move(changes)),
        delay_(delay) {}

  void pass(const caf::strong_actor_ptr&, caf::mailbox_element_ptr message,
            caf::execution_unit* context) override {
    message = world_.faults().apply(changes_, std::move(message));
    if (!message || !requester_) return;
    if (delay_ <= duration{0}) return requester_->enqueue(std::move(message), context);
    world_.clock().call_after(
        delay_, delayed_delivery(std::move(message),
                                 [requester = requester_](caf::mailbox_element_ptr delayed) {
                                   requester->enqueue(std::move(delayed), nullptr);
                                 }));
  }

 private:
  faulty_world& world_;
  caf::strong_actor_ptr requester_;
  message_changes changes_;
  duration delay_;
};

}  // namespace

caf::mailbox_element_ptr copy_of(caf::mailbox_element& message) {
  const auto content = message.copy_content_to_message();
  return caf::make_mailbox_element(message.sender, message.mid, message.stages, content);
}

std::function<void()> delayed_delivery(caf::mailbox_element_ptr message,
                                       std::function<void(caf::mailbox_element_ptr)> deliver) {
  auto held = std::make_shared<caf::mailbox_element_ptr>(std::move(message));
  return [held = std::move(held), deliver = std::move(deliver)] {
    if (*held) deliver(std::move(*held));
  };
}

void faulty_channel::pass(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
                          caf::execution_unit* context) {
  if (world_.recorder().is_tracing()) {
    const auto [request, kind] = world_.messages().label_of(*message);
    world_.recorder().add_step(request, {world_.clock().now(), target_.text(), std::string(kind)});
  }
  if (!world_.faults().any_on() || !is_work(target_, *message, world_.messages())) {
    return dispatch(gate_, receiver, std::move(message), context);
  }
  apply_faults(receiver, std::move(message), context);
}

// A live run would need its lock here, under that of the dispatcher.
bool faulty_channel::needs_messages() const {
  static const char* const setting = std::getenv("TROUPE_PRODUCTION_LOOP");
  if ((setting != nullptr && *setting == '0') || !world_.clock().is_virtual()) return true;
  return (gate_ && gate_->needs_messages()) || world_.faults().needs_messages(target_);
}

void faulty_channel::apply_faults(const caf::strong_actor_ptr& receiver,
                                  caf::mailbox_element_ptr message, caf::execution_unit* context) {
  if (const auto count = world_.faults().count(); count != known_faults_) {
    faults_ = world_.faults().faults_at(target_);
    known_faults_ = count;
  }
  message_delivery delivery(target_, *message);
  world_.faults().decide(delivery, faults_);
  if (delivery.lost) return;
  if (delivery.kills_receiver) {
    if (!gate_ || !message->mid.is_request()) return crash(receiver, *message);
    return gate_->accept(std::move(message), true);
  }
  if (!delivery.changes.empty()) {
    message = world_.faults().apply(delivery.changes, std::move(message));
    if (!message) return;
  }
  const bool changes_response =
      !delivery.response_changes.empty() || delivery.response_delay > duration{0};
  if (changes_response && message->sender) {
    auto response_address =
        interpose(*receiver->home_system, caf::actor_cast<caf::actor>(message->sender),
                  std::make_shared<response_channel>(
                      world_, message->sender, delivery.response_changes, delivery.response_delay));
    message->sender = caf::actor_cast<caf::strong_actor_ptr>(response_address);
  }
  for (std::uint32_t copy = 1; copy < delivery.copies; ++copy) {
    send(receiver, copy_of(*message), delivery, nullptr);
  }
  send(receiver, std::move(message), delivery, context);
}

void faulty_channel::send(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
                          const message_delivery& delivery, caf::execution_unit* context) {
  if (delivery.delay <= duration{0} && delivery.holder == nullptr) {
    return dispatch(gate_, receiver, std::move(message), context);
  }
  auto deliver = delayed_delivery(std::move(message),
                                  [gate = gate_, receiver](caf::mailbox_element_ptr delayed) {
                                    dispatch(gate, receiver, std::move(delayed), nullptr);
                                  });
  if (delivery.holder != nullptr) return delivery.holder->hold(std::move(deliver));
  world_.clock().call_after(delivery.delay, std::move(deliver));
}

// Ends the actor as if its handler had thrown: the sender of this message gets the crash error, and
// all other queued messages are lost.
void faulty_channel::crash(const caf::strong_actor_ptr& receiver,
                           const caf::mailbox_element& message) {
  const auto thrown = std::make_exception_ptr(std::runtime_error("injected crash"));
  const request_id request{world_.messages().label_of(message).request};
  respond_to(message, receiver, crash_error(thrown, request, true));
  world_.actors().kill(target_);
}

}  // namespace troupe::chaos
