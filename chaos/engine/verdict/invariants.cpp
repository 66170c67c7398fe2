#include "chaos/engine/verdict/invariants.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::chaos {

namespace {

void check_request(const request_record& request, const run_measurements& measurements,
                   violation_list& violations) {
  const auto name = concat({"request ", std::to_string(request.number)});
  if (request.answer_count != 1) {
    violations.add("answered_once",
                   concat({name, " was answered ", std::to_string(request.answer_count), " times"}),
                   request.number);
  }
  if (!request.mismatch.empty())
    violations.add("right_answer", concat({name, ": ", request.mismatch}), request.number);
  if (request.code == errc::internal && !measurements.messages_falsified) {
    violations.add("no_defect", concat({name, " was told of a defect"}), request.number);
  }
  if (request.answer_count > 0 && request.claims_in_time &&
      request.answered > request.deadline + measurements.lateness_tolerance) {
    violations.add("late_is_not_good",
                   concat({name, " came after its deadline and says that it is in time"}),
                   request.number);
  }
}

// The last state of each breaker and of the load of each node since it was started.
void check_states(const run_history& history, violation_list& violations) {
  using kind = event_record::event_kind;
  std::map<std::pair<std::uint32_t, std::string>, std::string> states;
  for (const auto& event : history.events) {
    if (event.kind == kind::node_up || event.kind == kind::node_down) {
      std::erase_if(states, [&](const auto& state) { return state.first.first == event.node; });
    } else if (event.kind == kind::breaker || event.kind == kind::load) {
      states[{event.node, event.path}] = event.text;
    }
  }
  for (const auto& [place, state] : states) {
    if (state == "closed" || state == "at ease") continue;
    violations.add("at_rest", concat({"n", std::to_string(place.first), "/", place.second, " is ",
                                      state, " though nothing has happened for long"}));
  }
}

std::string rounded(double value) { return std::to_string(static_cast<std::uint64_t>(value)); }

}  // namespace

void check_invariants(const run_history& history, const run_measurements& measurements,
                      violation_list& violations) {
  for (const auto& request : history.requests) check_request(request, measurements, violations);
  if (measurements.extra_attempts > 0) {
    violations.add("retries_in_budget",
                   concat({"a router sent ", rounded(measurements.extra_attempts + 0.5),
                           " jobs more a second time than its budget allows"}));
  }
  for (const auto& noticed : history.violations) violations.add(noticed.invariant, noticed.text);
  for (const auto& process_end : history.unexpected_ends)
    violations.add("no_process_died", process_end);
  if (measurements.actors_left > measurements.actors_before) {
    violations.add("no_actor_leaked",
                   concat({std::to_string(measurements.actors_left - measurements.actors_before),
                           " actors are left after all nodes have stopped"}));
  }
  if (measurements.heap_growth_limit > 0 &&
      measurements.heap_growth > measurements.heap_growth_limit) {
    violations.add("no_memory_leaked",
                   concat({"the heap has grown by ", percent_text(measurements.heap_growth),
                           " of the process, at most ",
                           percent_text(measurements.heap_growth_limit), " expected"}));
  }
  for (const auto& held : measurements.held_resources) violations.add("at_rest", held);
  for (const auto& damage : measurements.lasting_damage) violations.add("as_new", damage);
  if (measurements.rested) check_states(history, violations);
  for (const auto& count : measurements.wrong_counts) violations.add("counts_are_true", count);
  if (measurements.open_jobs_left > 0) {
    violations.add("no_job_leaked", concat({rounded(measurements.open_jobs_left),
                                            " jobs are in routers though nobody waits any more"}));
  }
}

}  // namespace troupe::chaos
