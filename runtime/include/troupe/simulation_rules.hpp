#pragma once

// Rules that hold for every program, which `simulation::run` checks. docs/guides/general-rules.md states them.
// This header sets their options, and tells them what only the test knows:
//
//   troupe::simulation world(options);
//   troupe::require_general_rules(world, {.settle_time = 10min}).ledger().accept("order 17");

#include <troupe/simulation.hpp>

#include <chrono>
#include <set>
#include <string>

namespace troupe {

struct general_rule_options {
  // From the end of a fault, a deploy or a disturbance until the loads must be served again.
  duration recovery_time = std::chrono::seconds(20);
  // From the end of the loads until all accepted work must be done. The run ends sooner if it is.
  duration settle_time = std::chrono::minutes(3);
  // For so long after that, the store may keep rows of erased and unknown keys.
  duration retention = std::chrono::minutes(35);
  // So many of a load's calls may fail all the same: the larger of a fraction and a number.
  double tolerated_fraction = 0.02;
  std::uint32_t tolerated_calls = 4;
  // Rules that are not checked: progress, conservation, recovery, isolation, bounded_cost, honest_health, lifetime,
  // at_most_once.
  std::set<std::string> without = {};
};

/// Whose calls may fail during a disturbance.
enum class disturbance : std::uint8_t {
  general,   // those of anybody, as when a dependency is down
  contained  // none of the loads', as with a bad request or a noisy caller beside them
};

/// Takes what only the program knows. All of it is optional. It is for the test and for simulated handlers, and
/// lives as long as its simulation.
class general_rules : public interface {
 public:
  /// For `conservation`: each accepted item needs exactly one effect, unless it is excused.
  [[nodiscard]] virtual workload_ledger& ledger() = 0;
  /// The test itself causes trouble from now on, for this time. Faults and deploys need no such call.
  virtual void disturb(disturbance kind, duration time) = 0;
  /// For `bounded_cost`: a handler begins this request, which may run `max_runs` times.
  virtual void count_run(const std::string& request, std::uint32_t max_runs) = 0;
};

/// Checks the general rules with these options, also in a workload or without `checks_general_rules`. The run then
/// also fails if it ends while a fault still fails calls. The text of a violation begins with the rule's name. Call it
/// once, before `run`; else it throws std::logic_error. Throws std::invalid_argument for an unknown rule, a time
/// outside of 0 to 48 hours, or a fraction outside of 0 to 1.
general_rules& require_general_rules(simulation& world, const general_rule_options& options = {});

}  // namespace troupe
