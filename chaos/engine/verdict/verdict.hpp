#pragma once

#include <map>
#include <string>
#include <vector>

#include "chaos/engine/scenario/scenario.hpp"
#include "chaos/engine/verdict/invariants.hpp"

namespace troupe::chaos {

enum class run_verdict : std::uint8_t { pass, fail, inconclusive };

[[nodiscard]] std::string_view to_string(run_verdict verdict) noexcept;

/// One second of a run, by the intended times of its requests.
struct second_stats {
  std::size_t requests = 0;
  std::size_t good = 0;
  std::uint64_t partial = 0;  // of the good answers
  std::size_t errors = 0;
  duration p50{0};
  duration p99{0};

  [[nodiscard]] double good_ratio() const {
    return requests == 0 ? 1 : static_cast<double>(good) / static_cast<double>(requests);
  }
};

/// The times at which the phases of a run begin.
struct run_phases {
  time_point begin;
  time_point disturbed;
  time_point healed;
  time_point end;
  bool aborted = false;
};

/// The evaluation of a run.
struct run_report {
  run_verdict verdict = run_verdict::inconclusive;
  std::vector<std::string> reasons;  // why the run did not pass, for people
  std::vector<violation> violations;
  std::map<std::string, std::uint64_t> faults;  // name to how often it fired
  std::map<std::string, bool> sometimes;        // case to whether it occurred
  std::uint64_t accepted = 0;
  std::uint64_t answered_once = 0;
  std::uint64_t unanswered = 0;
  std::uint64_t answered_twice = 0;
  std::uint64_t late = 0;  // answered after the deadline, with a result or an error
  std::uint64_t good = 0;
  std::uint64_t restarts = 0;
  std::map<std::string, std::uint64_t> outcomes;  // by "whole", "partial", "cached" or error code
  duration recovery_p50{0};                       // from a death to that node's next good answer
  duration recovery_p99{0};
  duration recovery_max{0};
  duration steady_after{0};  // from the end of the last fault to the steady state
  std::vector<second_stats> seconds;
  double good_during = 1;
  run_phases phases;
  std::uint64_t items = 0;       // that were accepted, see `workload_ledger`
  std::uint64_t items_once = 0;  // of these, with exactly one effect
  run_verdict verdict_without_violations = run_verdict::inconclusive;
  std::vector<std::string> undecided;  // of `expect.invariants`: those that lacked data
  std::optional<history_report> violating_history;  // if `linearizable` is violated
};

/// A run passes if the system was steady before the faults, every fault fired, all invariants held,
/// every case in `sometimes` occurred, and the system was steady again within the recovery time. If
/// a fault never fired or a case never occurred, the run is inconclusive. Everything else is a
/// failure.
[[nodiscard]] run_report evaluate(const scenario& scenario, const run_history& history,
                                  const run_measurements& measurements, const run_phases& phases,
                                  const std::map<std::string, std::uint64_t>& fired);

/// The quantile `fraction` of the values, by nearest rank. Changes the order of `values`.
[[nodiscard]] duration quantile(std::vector<duration>& values, double fraction);

}  // namespace troupe::chaos
