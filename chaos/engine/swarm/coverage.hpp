#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "chaos/engine/runner/run.hpp"
#include "chaos/engine/scenario/scenario.hpp"

namespace troupe::chaos {

/// What the runs of a swarm have reached together: the transitions of the state machines of a node, the
/// kinds of faults that were on during each of them, and the counters that were above 0. A run that
/// reaches something new is worth varying.
class coverage {
 public:
  /// Returns how many things this run has reached for the first time.
  std::size_t add(const scenario& played, const run_result& result);

  struct machine_report {
    std::string name;
    std::size_t reached = 0;           // of its transitions
    std::vector<std::string> missing;  // such as "open -> forced_closed"
  };
  [[nodiscard]] std::vector<machine_report> machines() const;
  /// The number of pairs of a kind of fault and a transition or a counter.
  [[nodiscard]] std::size_t pairs() const noexcept { return pairs_.size(); }
  /// The counters that exist and were never above 0, sorted.
  [[nodiscard]] std::vector<std::string> missing_counters() const;

 private:
  void add_transitions(const scenario& played, const run_history& history);

  std::map<std::string, std::set<std::string>> transitions_;  // by machine
  std::map<std::string, bool> counters_;                      // whether each was above 0
  std::set<std::string> pairs_;
  std::size_t reached_ = 0;  // of all three
};

}  // namespace troupe::chaos
