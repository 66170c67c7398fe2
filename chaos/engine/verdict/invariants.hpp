#pragma once

#include <troupe/options.hpp>

#include <string>
#include <vector>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// What was measured in addition to the history.
struct run_measurements {
  std::size_t actors_before = 0;            // running before the first node was started
  std::size_t actors_left = 0;              // running after all nodes have stopped
  double extra_attempts = 0;                // retries and hedges beyond the budget of any router
  std::vector<std::string> held_resources;  // by actors, after all clients had their answers
  double open_jobs_left = 0;                // in routers, after all clients had their answers
  double max_stage_queue = 0;               // of one router, in any sample
  double max_coordinator_queue = 0;
  bool messages_falsified = false;   // some faults change the content of messages
  bool messages_duplicated = false;  // some faults deliver messages more than once
  options settings;                  // of the nodes
  bool predictable = false;          // see `scenario`
  bool messages_late = false;        // some faults delay, reorder or drop messages
  bool clocks_agree = true;          // no fault changes the clock of a node
  bool rested = false;               // the run ended with a long time without faults and load
  // What the nodes could not do long after all faults had ended.
  std::vector<std::string> lasting_damage;
  std::vector<std::string> wrong_counts;  // metrics that differ from what clients saw
  double heap_growth = 0;                 // live: as a fraction of the process's memory
  double heap_growth_limit = 0;           // 0 means no limit
  // Live: an answer may arrive this much after its deadline and still claim to be in time.
  duration lateness_tolerance{0};
};

/// Checks all invariants. Returns the first violations of each, at most `limit`.
///
///   answered_once               every request has exactly one answer
///   right_answer                an answer belongs to its request: the same input and mode
///   no_defect                   no request ends with `internal`, unless faults falsify messages
///   not_too_old                 a cached answer is no older than the configuration allows
///   age_is_true                 no cached answer reports too low an age
///   late_is_not_good            no answer after its deadline claims to be in time
///   no_work_past_deadline       no stage begins a job whose deadline has passed
///   open_breaker_is_left_alone  no stage begins a job long after its breaker has opened
///   retries_in_budget           no router sends more retries and hedges than its budget allows
///   poison_stops                a request kills workers only until its jobs are quarantined
///   restart_intensity           a supervisor of workers gives up when its restart intensity is
///                               exceeded, and no sooner
///   start_order                 with rest_for_one, no later sibling runs when a child is restarted
///   lives_count_on              the incarnation numbers of an actor increase
///   no_actor_leaked             no actor is left after all nodes have stopped
///   no_process_died             live: no process ended by itself, or with an error when stopped
///   no_memory_leaked            live: the heap has not grown by more than the scenario allows
///   no_job_leaked               no router holds a job after all requests have ended
///   at_rest                     no actor holds a permit, a slot or anything else for a request
///                               that has ended, no breaker is open and no node is overloaded when
///                               nothing has happened for long; simulations only
///   as_new                      long after the faults, each node gives whole answers without delay;
///                               simulations only
///   as_predicted                in a predictable scenario, each answer is as `prediction` says, and
///                               the metrics of the nodes count what the clients saw
///   invalidated_for_good        no answer was computed before its node's cache was invalidated
///   bounded_queues              no router's queue is longer than its limit
[[nodiscard]] std::vector<violation> check_invariants(const run_history& history,
                                                      const run_measurements& measurements,
                                                      std::size_t limit = 5);

}  // namespace troupe::chaos
