#pragma once

#include <memory>

#include "chaos/engine/world/faulty_world.hpp"
#include "chaos/engine/world/interposer.hpp"
#include "chaos/engine/world/job_gate.hpp"

namespace troupe::chaos {

/// The channel to one actor, where faults affect its messages.
class faulty_channel final : public message_channel {
 public:
  faulty_channel(faulty_world& world, fault_target target, std::shared_ptr<job_gate> gate)
      : world_(world),
        target_(std::move(target)),
        faults_(world.faults().faults_at(target_)),
        known_faults_(world.faults().count()),
        gate_(std::move(gate)) {}

  void pass(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
            caf::execution_unit* context) override;
  [[nodiscard]] bool needs_messages() const override;

 private:
  void apply_faults(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
                    caf::execution_unit* context);
  void send(const caf::strong_actor_ptr& receiver, caf::mailbox_element_ptr message,
            const message_delivery& delivery, caf::execution_unit* context);
  void crash(const caf::strong_actor_ptr& receiver, const caf::mailbox_element& message);

  faulty_world& world_;
  const fault_target target_;
  target_faults faults_;
  std::size_t known_faults_;  // a simulation may add faults after the nodes have started
  const std::shared_ptr<job_gate> gate_;
};

[[nodiscard]] caf::mailbox_element_ptr copy_of(caf::mailbox_element& message);

/// Returns a function that delivers the message later. std::function must be copyable, and a
/// mailbox element is not, so the element is shared.
[[nodiscard]] std::function<void()> delayed_delivery(
    caf::mailbox_element_ptr message, std::function<void(caf::mailbox_element_ptr)> deliver);

}  // namespace troupe::chaos
