#include "chaos/discovery/world/discovery_invariants.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <utility>

#include "chaos/discovery/model/prediction.hpp"
#include "chaos/engine/verdict/supervision_rules.hpp"

namespace troupe::chaos {

namespace {

void check_ages(const run_history& history, const run_measurements& measurements,
                violation_list& violations) {
  if (measurements.messages_falsified) return;
  const auto& cache = measurements.settings.cache;
  const std::chrono::duration<double, std::nano> max_age =
      cache.time_to_live * (1 + cache.jitter) + cache.stale_while_revalidate;
  for (const auto& request : history.requests) {
    const auto allowed_age = request.last_resort ? max_age + cache.stale_if_error : max_age;
    if (!request.cached || request.age <= allowed_age) continue;
    violations.add("not_too_old",
                   concat({"request ", std::to_string(request.number),
                           " has an answer older than may be repeated"}),
                   request.number);
  }
}

void check_breaches(const run_history& history, violation_list& violations) {
  const auto report = [&](const char* invariant, const char* text) {
    const auto found = history.breaches.find(invariant);
    if (found != history.breaches.end()) {
      violations.add(invariant, concat({std::to_string(found->second), text}));
    }
  };
  report(no_work_past_deadline, " stages began after their job's deadline");
  report(open_breaker_is_left_alone, " stages began though their breaker had been open for long");
  report(
      age_is_true,
      " cached answers said that they were computed after anybody had computed about their input");
}

// If a coordinator ends, its router gives the open requests to another, which makes their jobs anew.
std::uint32_t max_plans_of(std::uint64_t number, const run_history& history) {
  const auto request = std::ranges::find(history.requests, number, &request_record::number);
  if (request == history.requests.end()) return 1;
  return 1 + static_cast<std::uint32_t>(
                 std::ranges::count_if(history.events, [&](const event_record& event) {
                   return event.kind == event_record::event_kind::ended &&
                          event.path.starts_with("gateway/coordinators/") &&
                          event.node == request->node && event.time >= request->sent &&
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
/// completed in the background after it was given.
bool was_computed_after(time_point time, const request_record& cached, const run_history& history) {
  return std::ranges::any_of(history.requests, [&](const request_record& other) {
    const auto begun = other.partial ? other.answered : other.sent;
    return other.content_index == cached.content_index && other.mode == cached.mode &&
           other.node == cached.node && other.answer_count > 0 && begun >= time &&
           other.sent < cached.answered &&
           (!other.cached || was_computed_by_itself(other, history));
  });
}

std::map<std::uint32_t, std::vector<time_point>> invalidations_by_node(const run_history& history) {
  std::map<std::uint32_t, std::vector<time_point>> out;
  for (const auto& event : history.events) {
    if (event.kind == event_record::event_kind::invalidated) out[event.node].push_back(event.time);
  }
  return out;
}

// Other nodes keep their answers, so this holds only where nodes do not share them.
void check_invalidations(const run_history& history, const run_measurements& measurements,
                         violation_list& violations) {
  const auto& cache = measurements.settings.cache;
  const bool shared = cache.tier != "memory" || !cache.warm_from.empty();
  if (shared || measurements.messages_late || !measurements.clocks_agree) return;
  auto invalidated = invalidations_by_node(history);
  for (const auto& request : history.requests) {
    if (!request.cached) continue;
    const auto& times = invalidated[request.node];
    const auto next = std::ranges::lower_bound(times, request.sent);
    if (next == times.begin()) continue;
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

void check_queues(const run_measurements& measurements, violation_list& violations) {
  const auto& settings = measurements.settings;
  for (const auto& [router, length] : measurements.max_queues) {
    const auto limit =
        router == "gateway" ? settings.discovery.waiting_limit : settings.compute.waiting_limit;
    if (length <= limit) continue;
    violations.add("bounded_queues",
                   concat({"a queue held ", std::to_string(static_cast<std::uint64_t>(length)),
                           " jobs; its limit is ", std::to_string(limit)}));
  }
}

bool supervises_workers(std::string_view path) {
  return path == "cache" || path == "gateway/coordinators" || path.ends_with("/workers");
}

bool restarts_later_siblings(std::string_view path) {
  constexpr std::string_view stages = "compute/";
  return path == "gateway" ||
         (path.starts_with(stages) && path.find('/', stages.size()) == std::string_view::npos);
}

}  // namespace

void check_discovery(const run_history& history, const run_measurements& measurements,
                     violation_list& violations) {
  check_ages(history, measurements, violations);
  check_breaches(history, violations);
  check_poison(history, measurements, violations);
  check_supervision(history, measurements.settings, {supervises_workers, restarts_later_siblings},
                    violations);
  check_invalidations(history, measurements, violations);
  if (measurements.predictable) check_predictions(history, measurements.settings, violations);
  check_queues(measurements, violations);
}

}  // namespace troupe::chaos
