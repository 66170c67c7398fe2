#include "actors/cluster/entities/timer_rules.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <bit>

#include "actors/cluster/entities/key_rows.hpp"

namespace troupe::cluster {

std::string reason_to_keep(const error& problem) {
  constexpr std::size_t max_bytes = 256;
  return problem.text.empty() ? std::string(to_string(problem.code))
                              : problem.text.substr(0, max_bytes);
}

duration pause_after(std::uint32_t failures, const error& problem) {
  constexpr duration first_work_pause = std::chrono::milliseconds(100);
  const duration pause =
      resilience::exponential_backoff(first_work_pause, max_work_pause, failures);
  return std::clamp(problem.retry_after, pause, max_work_pause);
}

bool gives_up(std::uint32_t failures, duration age, std::optional<duration> max_age) {
  return max_age && failures >= lasting_failures && age >= *max_age;
}

timer_fate note_failure(detail::key_timer& timer, const error& problem, time_point now,
                        std::optional<duration> max_age) {
  timer.reason = reason_to_keep(problem);
  timer.retry = now + pause_after(++timer.attempts, problem);
  if (!verdict_on(problem).is_final && !gives_up(timer.attempts, now - timer.due, max_age))
    return timer_fate::comes_again;
  return is_caused_by(failure_cause::quarantine, problem) ? timer_fate::dropped
                                                          : timer_fate::dead_letter;
}

std::string_view log_event_for(const detail::key_timer& timer, timer_fate fate) {
  if (fate == timer_fate::dead_letter) return "key_timer_refused";
  const bool has_doubled = fate == timer_fate::comes_again && std::has_single_bit(timer.attempts);
  return has_doubled ? "key_timer_failed" : "";
}

bool steer_timer(detail::key_timers& timers, wire::Order::Kind order, const std::string& id,
                 time_point now) {
  const auto found =
      std::ranges::find(timers, id, [](const auto& named) { return id_of_timer(named.first); });
  if (found == timers.end()) return false;
  if (order == wire::Order::DROP_WORK) {
    timers.erase(found);
  } else {
    found->second = {
        .due = now, .request = std::move(found->second.request), .period = found->second.period};
  }
  return true;
}

}  // namespace troupe::cluster
