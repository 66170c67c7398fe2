#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "chaos/engine/world/injected_fault.hpp"

namespace troupe::chaos {

/// The faults that may affect one target, in the order of the scenario.
using target_faults = std::vector<injected_fault*>;

/// All faults of a run. A schedule switches them on and off. Whatever passes messages, starts
/// actors or computes asks here what the faults do to it. Thread-safe in live runs.
class fault_injector {
 public:
  fault_injector(std::uint64_t seed, system_under_test& system, run_recorder& recorder,
                 run_lock& lock)
      : environment_{.seed = seed,
                     .rng = {seed, "faults"},
                     .system = system,
                     .recorder = recorder,
                     .lock = lock} {}

  /// In live runs, all faults are added before the nodes start.
  injected_fault& add(std::string name, const fault_family& family, selector targets,
                      const fault_settings& settings);
  void switch_on(injected_fault& fault, const fault_target* aim = nullptr);
  void switch_off(injected_fault& fault);
  void switch_all_off();
  [[nodiscard]] run_recorder& recorder() noexcept { return environment_.recorder; }
  [[nodiscard]] std::size_t count() const noexcept { return faults_.size(); }
  [[nodiscard]] bool any_on() const noexcept { return faults_on_ > 0; }

  /// All faults that may ever affect this target, on or off. The result changes only when a
  /// fault is added.
  [[nodiscard]] target_faults faults_at(const fault_target& target) const;

  /// Lets these faults decide about a message.
  void decide(message_delivery& delivery, const target_faults& faults);
  /// How long a segment of TCP takes on this link; `nullopt` if it is lost.
  [[nodiscard]] std::optional<duration> transit(const fault_target& link);
  /// How much longer a call of this node takes; `nullopt` if it gets no response.
  [[nodiscard]] std::optional<duration> delay_of(dependency callee, std::uint32_t node);
  /// What becomes of the next request of a client to this node.
  [[nodiscard]] planned_request plan_request(std::uint32_t node, duration deadline);
  /// Whether a fault that is on acts on the messages to this target.
  [[nodiscard]] bool needs_messages(const fault_target& target) const;
  /// Applies the changes that faults have decided about a message. Returns null if it is dropped.
  [[nodiscard]] caf::mailbox_element_ptr apply(const message_changes& changes,
                                               caf::mailbox_element_ptr message);
  /// How long a computation of this target really takes.
  [[nodiscard]] duration stretched(const fault_target& target, const target_faults& faults,
                                   duration cost);
  /// Whether a fault makes the start of this actor fail.
  [[nodiscard]] bool fails_start(const fault_target& target);

 private:
  fault_environment environment_;
  std::vector<std::unique_ptr<injected_fault>> faults_;
  std::atomic<std::size_t> faults_on_ = 0;
};

}  // namespace troupe::chaos
