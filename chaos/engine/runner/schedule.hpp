#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "chaos/engine/base/run_clock.hpp"
#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/engine/world/fault_injector.hpp"

namespace troupe::chaos {

/// Switches the faults of a scenario on and off as planned.
class schedule {
 public:
  schedule(run_clock& clock, fault_injector& injector, const scenario& scenario);

  void start();
  void end_all();

  /// How often each fault has had an effect, by name.
  [[nodiscard]] std::map<std::string, std::uint64_t> fired() const;

 private:
  struct scheduled_fault {
    const fault_plan* plan = nullptr;
    injected_fault* fault = nullptr;
    time_point next_moment = {};  // earlier ones are ignored
  };

  void wait_for_cause(scheduled_fault& scheduled);
  void on_event(scheduled_fault& scheduled, const event_record& event);
  void begin(scheduled_fault& scheduled);
  void grow(scheduled_fault& scheduled, time_point from);

  run_clock& clock_;
  fault_injector& injector_;
  std::vector<scheduled_fault> faults_;
  time_point origin_;
  bool stopped_ = false;
};

}  // namespace troupe::chaos
