#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/dispatch.hpp>

#include <optional>

#include "runtime/routing/due_queue.hpp"
#include "runtime/routing/slowdown_estimator.hpp"

namespace troupe::routing {

/// Decides when a job is slow enough to be hedged: when it takes longer than 95 % of the latest
/// jobs did in relation to their predicted cost, and at least 1 ms.
class hedge_schedule {
 public:
  /// Schedules the check of a job that has just been sent, once there is an estimate.
  void add(const dispatch& sent, duration predicted, time_point now) {
    if (const auto delay = slowdown_.slow_after(predicted)) checks_.add(now + *delay, sent);
  }

  /// Records how long an answered job took.
  void record_elapsed(duration predicted, duration elapsed, time_point now) {
    slowdown_.observe(predicted, elapsed, now);
  }

  /// When the next job must be checked: `time_point::max()` if there is none.
  [[nodiscard]] time_point next_due() const { return checks_.next_due(); }
  /// Returns a job that is slow, unless this attempt has ended in the meantime.
  [[nodiscard]] std::optional<dispatch> pop(time_point now) { return checks_.pop(now); }

 private:
  slowdown_estimator slowdown_;
  due_queue<dispatch> checks_;
};

}  // namespace troupe::routing
