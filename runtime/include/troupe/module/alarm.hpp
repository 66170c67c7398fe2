#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <optional>
#include <vector>

namespace troupe {

/// Decides which timers an actor needs so that it wakes up at the earliest due time. Timers cannot
/// be cancelled. A new one is therefore started only if it would fire before all pending ones, and
/// after each wake-up the actor calls `set` again for what is still due. Pure: the caller starts
/// the timers and passes the time.
class alarm {
 public:
  /// Returns the delay of the timer to start, or `nullopt` if a pending timer fires early enough.
  /// The delay is at least `min_delay`, so that a clock that stands still cannot keep an actor
  /// busy. `time_point::max()` means that nothing is due.
  [[nodiscard]] std::optional<duration> set(time_point due, time_point now, duration min_delay) {
    due = std::max(due, now + min_delay);
    const auto next = pending_.empty() ? time_point::max() : pending_.back();
    if (next <= due) return std::nullopt;
    pending_.push_back(due);
    return due - now;
  }

  /// Must be called when a timer has fired. Returns how late it was. A clock that has slowed down in the
  /// meantime may still show a time before the timer was due.
  duration rang(time_point now) {
    if (pending_.empty()) return duration{0};  // it was not started by `set`
    const auto due = pending_.back();
    pending_.pop_back();
    return std::max(duration{0}, now - due);
  }

 private:
  // When the pending timers are due. Each is earlier than those before it.
  std::vector<time_point> pending_;
};

}  // namespace troupe
