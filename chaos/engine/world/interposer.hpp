#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

#include <memory>
#include <set>
#include <string>

#include "runtime/service/fault_seam.hpp"

namespace troupe::chaos {

/// Decides what happens to messages on their way to one actor.
class message_channel : public interface {
 public:
  /// Takes over the message. It may pass it to `receiver` now or later, changed or not, or drop it.
  virtual void pass(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
                    caf::execution_unit* context) = 0;
  /// See `fault_seam`.
  [[nodiscard]] virtual bool needs_messages() const { return true; }
};

/// Replaces an actor wherever its handle is published. Monitoring it means monitoring the actor. It
/// is an object and not an actor: it has no mailbox and costs no scheduling. Without a receiver it
/// is only an address whose messages go to `channel`, and must not be monitored.
class interposer : public caf::monitorable_actor, public detail::fault_seam {
 public:
  interposer(caf::actor_config& config, caf::strong_actor_ptr receiver,
             std::shared_ptr<message_channel> channel)
      : caf::monitorable_actor(config),
        receiver_(std::move(receiver)),
        channel_(std::move(channel)) {}

  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* context) override {
    channel_->pass(receiver_, std::move(message), context);
  }
  [[nodiscard]] bool needs_messages() const override { return channel_->needs_messages(); }
  void attach(caf::attachable_ptr observer) override {
    receiver_->get()->attach(std::move(observer));
  }
  std::size_t detach(const caf::attachable::token& token) override {
    return receiver_->get()->detach(token);
  }
  std::set<std::string> message_types() const override { return receiver_->get()->message_types(); }

 private:
  caf::strong_actor_ptr receiver_;
  std::shared_ptr<message_channel> channel_;
};

[[nodiscard]] inline caf::actor interpose(caf::actor_system& system, const caf::actor& target,
                                          std::shared_ptr<message_channel> channel) {
  caf::actor_config config;
  return caf::make_actor<interposer, caf::actor>(
      system.next_actor_id(), system.node(), &system, config,
      caf::actor_cast<caf::strong_actor_ptr>(target), std::move(channel));
}

}  // namespace troupe::chaos
