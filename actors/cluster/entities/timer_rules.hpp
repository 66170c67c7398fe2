#pragma once

#include <optional>
#include <string>

#include "actors/cluster/calls/replies.hpp"

// What becomes of pending work that fails, for keys in memory and stored ones.

namespace troupe::cluster {

/// The least time that one attempt has.
inline constexpr duration work_attempt_time = std::chrono::seconds(10);
inline constexpr duration max_work_pause = std::chrono::seconds(10);
/// From this many failures on, the store has their reason.
inline constexpr std::uint32_t lasting_failures = 4;

[[nodiscard]] std::string reason_to_keep(const error& problem);
[[nodiscard]] duration pause_after(std::uint32_t failures, const error& problem);
/// `max_age` is `keyed_options::give_up_after`.
[[nodiscard]] bool gives_up(std::uint32_t failures, duration age, std::optional<duration> max_age);

enum class timer_fate : std::uint8_t { comes_again, dead_letter, dropped };

/// Notes the failure in the timer, with the time of its next attempt.
[[nodiscard]] timer_fate note_failure(detail::key_timer& timer, const error& problem,
                                      time_point now, std::optional<duration> max_age);
/// Empty if this failure is not logged.
[[nodiscard]] std::string_view log_event_for(const detail::key_timer& timer, timer_fate fate);

/// Executes RETRY_WORK or DROP_WORK. Returns false if there is no such timer.
bool steer_timer(detail::key_timers& timers, wire::Order::Kind order, const std::string& id,
                 time_point now);

}  // namespace troupe::cluster
