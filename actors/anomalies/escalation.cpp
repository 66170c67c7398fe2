#include "actors/anomalies/escalation.hpp"

#include <algorithm>

namespace troupe::anomalies {

std::optional<anomaly> escalation::push(moment time, double value,
                                        const std::optional<anomaly>& raised) {
  if (raised) alarm_ = raised;
  if (!alarm_) return std::nullopt;
  const severity before = level_after(points_);
  const bool goes_on = is_outside(value, alarm_->range) && ++points_ <= max_points;
  std::optional<anomaly> report;
  if (raised || level_after(points_) > before) {
    report = alarm_;
    report->time = time;
    report->level = level_after(points_);
  }
  if (!goes_on) *this = escalation(relevant_);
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
