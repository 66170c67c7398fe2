#pragma once

#include <troupe/ids.hpp>

namespace troupe::cluster {

/// Decides how long the next heartbeat of one member may take: the phi accrual detector of Hayashibara,
/// Défago, Yared and Katayama (SRDS 2004). The times between heartbeats are taken as normally
/// distributed, and phi is -log10 of the probability that one comes even later. It reaches 8 at 5.61
/// standard deviations:
///
///   timeout = mean + 2 intervals + 5.61 * max(deviation, 0.4 intervals), at most 7 intervals
///
/// That is at least 5.2 intervals, in which TCP sends a lost segment twice more. The upper limit keeps a bad past from
/// delaying the notice of a crash.
class failure_detector {
 public:
  failure_detector(time_point now, duration interval);

  void heartbeat(time_point now);
  /// This node did not run for this long, so the member is not to blame for that time.
  void excuse(duration stall, time_point now);

  [[nodiscard]] duration timeout(duration interval) const;
  [[nodiscard]] time_point last_heartbeat() const noexcept { return last_; }

 private:
  time_point last_;
  double mean_ns_;
  double variance_ = 0;
};

}  // namespace troupe::cluster
