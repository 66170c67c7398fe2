#include "actors/modules/anomalies/escalation.hpp"

#include <algorithm>

#include "actors/modules/anomalies/detector.hpp"

namespace troupe::anomalies {

std::optional<anomaly> escalation::push(moment time, double value,
                                        const std::optional<anomaly>& raised) {
  if (raised) {
    alarm_ = raised;
    age_ = calm_points_ = 0;
  }
  if (!alarm_) return std::nullopt;
  points_ = is_outside(value, alarm_->range) ? points_ + 1 : 0;
  calm_points_ = points_ > 0 ? 0 : calm_points_ + 1;
  std::optional<anomaly> report;
  if (raised || level_after(points_) > reported_) {
    report = alarm_;
    report->time = time;
    report->level = reported_ = level_after(points_);
  }
  // The detector suppresses repeats for as long, so a fault that pauses gets no second alarm.
  if (calm_points_ >= detector::quiet_points || ++age_ > max_points) *this = escalation(relevant_);
  return report;
}

bool escalation::is_outside(double value, const band& range) const {
  return (value < range.low || value > range.high) && relevant_.includes(value, range.expected);
}

severity escalation::level_after(std::size_t points) const {
  const anomaly& alarm = alarm_.value();
  if (points >= points_for_critical) return alarm.level;
  if (points >= points_for_high) return std::min(alarm.level, severity::high);
  // An alarm for a value inside of its range, such as one that is stuck, rests on many points already.
  return is_outside(alarm.value, alarm.range) ? severity::low
                                              : std::min(alarm.level, severity::medium);
}

}  // namespace troupe::anomalies
