#pragma once

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/engine/simulator/simulated_world.hpp"
#include "chaos/kit/history_ledger.hpp"
#include "chaos/kit/rule_verdicts.hpp"

namespace troupe::chaos {

/// Collects the evidence for the general rules during one run. The world calls `begin`, `add_response`, `settle` and
/// `evaluate`, in this order.
class rule_watch final : public general_rules {
 public:
  /// With `is_required`, the test has asked for the rules, so the run must also be fit to show that they hold.
  /// Otherwise no time passes after a run that has left no work.
  rule_watch(simulated_world& world, general_rule_options options, bool is_required = true);

  [[nodiscard]] workload_ledger& ledger() override { return ledger_; }
  void disturb(disturbance kind, duration time) override;
  void count_run(const std::string& request, std::uint32_t max_runs) override;

  [[nodiscard]] const general_rule_options& chosen() const noexcept { return options_; }
  void add_faults(const std::vector<fault_plan>& faults) {
    for (const fault_plan& plan : faults) families_[plan.name] = plan.family->name;
  }
  void begin(time_point load_end);
  void add_response(std::size_t load, const request_record& request, const error& problem);
  /// Lets time pass until accepted work is done, or is known to be stuck. It calls no service, which could wake a key.
  void settle();
  [[nodiscard]] std::vector<violation> evaluate();

 private:
  struct node_size {
    std::size_t actors = 0;
    std::map<std::string, std::uint64_t> series;  // by metric, on the node that has the most
  };

  [[nodiscard]] node_size measure_nodes() const;
  void await_work();
  void sample_health();
  void add_troubles_of_history();
  void pass(duration time) { world_.clock().run_until(world_.clock().now() + time); }

  simulated_world& world_;
  const general_rule_options options_;
  history_ledger ledger_{world_.history()};
  rule_evidence evidence_;
  node_size first_size_;
  std::map<std::string, std::string_view> families_;  // by the name of a fault
};

}  // namespace troupe::chaos
