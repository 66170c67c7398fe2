#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "chaos/engine/faults/fault.hpp"
#include "chaos/engine/history/run_recorder.hpp"
#include "chaos/engine/system/selector.hpp"

namespace troupe::chaos {

/// What the faults of one run share.
struct fault_environment {
  std::uint64_t seed = 0;
  seeded_rng rng;
  system_under_test& system;
  run_recorder& recorder;
  run_lock& lock;
};

/// One fault of a run: the fault itself, the targets that it may affect, and whether it is on.
///
/// The caller of a function that lets the fault act holds the lock of the run.
class injected_fault final : public fault_context {
 public:
  injected_fault(std::string name, const fault_family& family, selector targets,
                 const fault_settings& settings, fault_environment& environment)
      : environment_(environment),
        name_(std::move(name)),
        family_(family),
        targets_(std::move(targets)),
        fault_(family.make(settings)) {}

  [[nodiscard]] const std::string& name() const noexcept { return name_; }
  [[nodiscard]] const fault_family& family() const noexcept { return family_; }
  [[nodiscard]] bool is_on() const noexcept { return is_on_; }
  /// How often the fault has had an effect.
  [[nodiscard]] std::uint64_t fired() const noexcept { return fired_; }
  [[nodiscard]] bool may_affect(const fault_target& target) const override;
  [[nodiscard]] bool needs_messages() const {
    return is_on_ && family_.scope != fault_scope::workers && fault_->needs_messages();
  }

  /// Sets the fraction of messages that the fault looks at. It is below 1 while the fault ramps up.
  void set_intensity(double fraction) noexcept { intensity_ = fraction; }
  /// Switches the fault on. A fault that is on already begins again. With an `aim`, it begins
  /// only at that actor if it may affect it, and else at its targets on the same node.
  void begin(const fault_target* aim = nullptr);
  void end();

  void decide(message_delivery& delivery);
  void decide(outside_call& call) {
    if (is_on_) fault_->on_call(call, *this);
  }
  void decide(planned_request& request) {
    if (is_on_) fault_->on_request(request, *this);
  }
  [[nodiscard]] duration stretch(const fault_target& target, duration cost) {
    return fault_->stretch(target, cost, *this);
  }
  [[nodiscard]] bool fails_start(const fault_target& target) {
    return fault_->fails_start(target, *this);
  }

  [[nodiscard]] seeded_rng& rng() noexcept override { return environment_.rng; }
  [[nodiscard]] system_under_test& system() noexcept override { return environment_.system; }
  void fire(const fault_target& target) override;
  void call_after(duration delay, std::function<void()> action) override;
  void hold(std::function<void()> deliver) override;

 private:
  void record_switch(event_record::event_kind kind);

  fault_environment& environment_;
  const std::string name_;
  const fault_family& family_;
  const selector targets_;
  const std::unique_ptr<fault> fault_;
  bool is_on_ = false;
  std::atomic<double> intensity_ = 1;
  std::atomic<std::uint64_t> fired_ = 0;
  std::vector<std::function<void()>> held_messages_;
};

}  // namespace troupe::chaos
