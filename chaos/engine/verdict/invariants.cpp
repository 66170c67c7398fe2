#include "chaos/engine/verdict/invariants.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <utility>

#include "chaos/discovery/model/prediction.hpp"
#include "chaos/engine/verdict/supervision_rules.hpp"

namespace troupe::chaos {

namespace {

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
  const auto& cache = measurements.settings.cache;
  const std::chrono::duration<double, std::nano> max_age =
      cache.time_to_live * (1 + cache.jitter) + cache.stale_while_revalidate;
  // An answer that is used as a fallback may be older.
  const bool is_last_resort = request.fallback_used == fallback::cached;
  const auto allowed_age = is_last_resort ? max_age + cache.stale_if_error : max_age;
  if (request.cached && !measurements.messages_falsified && request.age > allowed_age) {
    violations.add("not_too_old", concat({name, " has an answer older than may be repeated"}),
                   request.number);
  }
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

// If a coordinator ends, its router gives the open requests to another, which makes their jobs anew.
std::uint32_t max_plans_of(std::uint64_t number, const run_history& history) {
  const auto request = std::ranges::find(history.requests, number, &request_record::number);
  if (request == history.requests.end()) return 1;
  return 1 + static_cast<std::uint32_t>(
                 std::ranges::count_if(history.events, [&](const event_record& event) {
                   return event.kind == event_record::event_kind::ended &&
                          event.path.starts_with("gateway/coordinators/") &&
                          event.node == request->served_by && event.time >= request->sent &&
                          event.time <= request->answered;
                 }));
}

// A request may have two jobs for one stage: the job of its mode and, if that one is poisonous, a
// fallback in mode FAST or for this stage alone.
void check_poison(const run_history& history, const run_measurements& measurements,
                  violation_list& violations) {
  if (measurements.messages_duplicated) return;  // each copy may kill a worker
  std::map<std::pair<std::uint64_t, std::string>, std::uint32_t> kills;
  for (const auto& event : history.events) {
    if (event.kind != event_record::event_kind::ended || event.request == 0) continue;
    // Nodes generate larger ids for visitors and drills, of whose requests the history knows nothing.
    if (event.request > UINT32_MAX) continue;
    const auto stage = event.path.substr(0, event.path.rfind('/'));
    const auto limit = measurements.settings.compute.kills_limit;
    const auto count = ++kills[{event.request, stage}];
    if (count <= limit) continue;
    const std::uint32_t jobs =
        stage.starts_with("compute/") ? 2 * max_plans_of(event.request, history) : 1;
    if (count != jobs * limit + 1) continue;
    violations.add("poison_stops",
                   concat({"request ", std::to_string(event.request), " killed below ", stage,
                           " once more than makes its jobs poisonous"}),
                   event.request);
  }
}

void check_predictions(const run_history& history, const options& settings,
                       violation_list& violations) {
  const auto& cache = settings.cache;
  const std::chrono::duration<double, std::nano> kept_for =
      cache.enabled ? cache.time_to_live * (1 - cache.jitter) : duration{0};
  prediction expected(std::chrono::duration_cast<duration>(kept_for));
  for (const auto& request : history.requests) expected.add(request);
  for (const auto& request : history.requests) {
    const auto surprise = expected.compare(request);
    if (surprise.empty()) continue;
    violations.add("as_predicted",
                   concat({"request ", std::to_string(request.number), " ", surprise}),
                   request.number);
  }
}

/// Whether only `cached` itself can have computed its answer. Its second attempt finds the answer of the first
/// in the cache if the response to the first was lost.
bool was_computed_by_itself(const request_record& cached, const run_history& history) {
  return cached.answered - cached.age > cached.sent &&
         std::ranges::none_of(history.requests, [&](const request_record& other) {
           return other.content_index == cached.content_index && !other.cached &&
                  other.sent < cached.answered && (other.partial || other.answered >= cached.sent);
         });
}

/// Whether a request after `time` has computed the answer that `cached` got. A partial answer is
/// completed in the background after it was given, and a forwarded request begins when it arrives at the
/// other node.
bool was_computed_after(time_point time, const request_record& cached, const run_history& history) {
  return std::ranges::any_of(history.requests, [&](const request_record& other) {
    const bool begins_later = other.partial || other.served_by != other.node;
    const auto begun = begins_later ? other.answered : other.sent;
    return other.content_index == cached.content_index && other.mode == cached.mode &&
           other.served_by == cached.served_by && other.answer_count > 0 && begun >= time &&
           other.sent < cached.answered &&
           (!other.cached || was_computed_by_itself(other, history));
  });
}

// Other nodes keep their answers, so this holds only where nodes do not share them.
void check_invalidations(const run_history& history, const run_measurements& measurements,
                         violation_list& violations) {
  const auto& cache = measurements.settings.cache;
  const bool shared = cache.tier != "memory" || !cache.warm_from.empty();
  if (shared || measurements.messages_late || !measurements.clocks_agree) return;
  std::map<std::uint32_t, std::vector<time_point>> invalidated;  // by node
  for (const auto& event : history.events) {
    if (event.kind == event_record::event_kind::invalidated) {
      invalidated[event.node].push_back(event.time);
    }
  }
  for (const auto& request : history.requests) {
    if (!request.cached) continue;
    const auto& times = invalidated[request.served_by];
    const auto next = std::ranges::lower_bound(times, request.sent);
    if (next != times.begin()) {
      const auto time = *(next - 1);  // of the latest invalidation before the request
      const bool is_new = request.answered - request.age >= time;
      if (is_new && (request.varied || was_computed_after(time, request, history))) continue;
      if (was_computed_by_itself(request, history)) continue;
      violations.add("invalidated_for_good",
                     concat({"request ", std::to_string(request.number),
                             " has an answer from before the cache was invalidated"}),
                     request.number);
    }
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

void check_queue(double queue_length, std::uint32_t limit, violation_list& violations) {
  if (queue_length <= limit) return;
  violations.add("bounded_queues", concat({"a queue held ", rounded(queue_length),
                                           " jobs; its limit is ", std::to_string(limit)}));
}

}  // namespace

std::vector<violation> check_invariants(const run_history& history,
                                        const run_measurements& measurements, std::size_t limit) {
  violation_list violations(limit);
  for (const auto& request : history.requests) check_request(request, measurements, violations);
  if (history.stages_past_deadline > 0) {
    violations.add("no_work_past_deadline", concat({std::to_string(history.stages_past_deadline),
                                                    " stages began after their job's deadline"}));
  }
  if (history.stages_behind_open_breaker > 0) {
    violations.add("open_breaker_is_left_alone",
                   concat({std::to_string(history.stages_behind_open_breaker),
                           " stages began though their breaker had been open for long"}));
  }
  if (history.understated_ages > 0) {
    violations.add("age_is_true",
                   concat({std::to_string(history.understated_ages),
                           " cached answers said that they were computed after anybody had "
                           "computed about their input"}));
  }
  if (measurements.extra_attempts > 0) {
    violations.add("retries_in_budget",
                   concat({"a router sent ", rounded(measurements.extra_attempts + 0.5),
                           " jobs more a second time than its budget allows"}));
  }
  for (const auto& noticed : history.violations) violations.add(noticed.invariant, noticed.text);
  for (const auto& process_end : history.unexpected_ends)
    violations.add("no_process_died", process_end);
  check_poison(history, measurements, violations);
  check_supervision(history, measurements.settings,
                    [&](const std::string& invariant, const std::string& text) {
                      violations.add(invariant, text);
                    });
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
  check_invalidations(history, measurements, violations);
  if (measurements.predictable) check_predictions(history, measurements.settings, violations);
  for (const auto& count : measurements.wrong_counts) violations.add("counts_are_true", count);
  if (measurements.open_jobs_left > 0) {
    violations.add("no_job_leaked", concat({rounded(measurements.open_jobs_left),
                                            " jobs are in routers though nobody waits any more"}));
  }
  check_queue(measurements.max_stage_queue, measurements.settings.compute.waiting_limit,
              violations);
  check_queue(measurements.max_coordinator_queue, measurements.settings.discovery.waiting_limit,
              violations);
  return violations.take();
}

}  // namespace troupe::chaos
