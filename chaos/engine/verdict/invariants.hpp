#pragma once

#include <troupe/options.hpp>

#include <map>
#include <string>
#include <vector>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// What was measured in addition to the history.
struct run_measurements {
  std::size_t actors_before = 0;             // running before the first node was started
  std::size_t actors_left = 0;               // running after all nodes have stopped
  double extra_attempts = 0;                 // retries and hedges beyond the budget of any router
  std::vector<std::string> held_resources;   // by actors, after all clients had their answers
  double open_jobs_left = 0;                 // in routers, after all clients had their answers
  std::map<std::string, double> max_queues;  // in any sample, by router
  bool messages_falsified = false;           // some faults change the content of messages
  bool messages_duplicated = false;          // some faults deliver messages more than once
  options settings;                          // of the nodes
  bool predictable = false;                  // see `scenario`
  bool messages_late = false;                // some faults delay, reorder or drop messages
  bool clocks_agree = true;                  // no fault changes the clock of a node
  bool rested = false;  // the run ended with a long time without faults and load
  // What the nodes could not do long after all faults had ended.
  std::vector<std::string> lasting_damage;
  std::vector<std::string> wrong_counts;  // metrics that differ from what clients saw
  double heap_growth = 0;                 // live: as a fraction of the process's memory
  double heap_growth_limit = 0;           // 0 means no limit
  // Live: an answer may arrive this much after its deadline and still claim to be in time.
  duration lateness_tolerance{0};
};

/// Collects violations, at most `limit` for each invariant.
class violation_list {
 public:
  explicit violation_list(std::size_t limit) : limit_(limit) {}

  void add(const std::string& invariant, std::string text, std::uint64_t request = 0) {
    if (counts_[invariant]++ < limit_) violations_.push_back({invariant, std::move(text), request});
  }
  [[nodiscard]] std::vector<violation> take() { return std::move(violations_); }

 private:
  std::size_t limit_;
  std::map<std::string, std::size_t> counts_;
  std::vector<violation> violations_;
};

/// Checks the invariants that hold for every workload. docs/reference/chaos.md describes them: answered_once,
/// right_answer, no_defect, late_is_not_good, retries_in_budget, no_actor_leaked, no_process_died,
/// no_memory_leaked, no_job_leaked, at_rest, as_new and counts_are_true.
void check_invariants(const run_history& history, const run_measurements& measurements,
                      violation_list& violations);

}  // namespace troupe::chaos
