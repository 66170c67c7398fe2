#include "actors/modules/anomalies/detector.hpp"

#include <algorithm>

namespace troupe::anomalies {
namespace {

constexpr double escalation_factor = 3;
constexpr double young_points = 288;  // a day at five minutes; a slower feed is young for a day
constexpr double min_quiet_points = 4;
constexpr double max_quiet_seconds = 4 * 3600;
constexpr double mature_points = 2016;  // a week at five minutes

symptom symptom_of(std::size_t strongest, const observation& seen, double value) {
  if (strongest == signals::repeats) return symptom::stuck;
  if (strongest == signals::roughness) return symptom::erratic;
  if (value > seen.range.high) return symptom::above;
  if (value < seen.range.low) return symptom::below;
  if (strongest >= signals::two_sided) return symptom::unusual_shape;
  return seen.findings[strongest].is_low ? symptom::below : symptom::above;
}

}  // namespace

double score_of(double strength) noexcept { return 1 - 1 / (1 + std::min(strength, 1e5)); }

detection detector::push(const sample& point, const detector_options& options) {
  const observation seen = signals_.push(point, options.needs_all_signals());
  if (signals_.count() <= warm_up_points) return {};
  detection found{.strength = ballot_.count(seen, options), .range = seen.range};
  // Young fences have seen only a part of what is usual.
  found.strength *= std::min(1.0, static_cast<double>(signals_.count()) /
                                      std::min(young_points, day_seconds / point.step));
  // A harmless departure must not begin an episode, which would suppress a harmful one.
  if (!options.relevant.includes(point.value, seen.range.expected)) found.strength = 0;
  if (!(found.strength >= 1)) {
    ++calm_points_;
    return found;
  }
  const bool is_new = calm_points_ >= quiet_points ||
                      static_cast<double>(calm_points_) >=
                          std::max(min_quiet_points, max_quiet_seconds / point.step);
  calm_points_ = 0;
  if (is_new || found.strength >= escalation_factor * alarm_strength_) {
    alarm_strength_ = found.strength;
    found.alarm = explain(point, seen, options.voters);
  }
  return found;
}

anomaly detector::explain(const sample& point, const observation& seen, mode voters) const {
  const auto rank = [&](std::size_t index) {
    const finding& found = seen.findings[index];
    return std::tuple(has_say(index, voters), found.evidence, found.support);
  };
  std::size_t strongest = 0;
  for (std::size_t index = 1; index < signals::count; ++index)
    if (rank(index) > rank(strongest)) strongest = index;
  const finding& lead = seen.findings[strongest];
  const double score = score_of(alarm_strength_);
  std::vector<member> members = ballot_.supporters();
  const double agreement =
      std::min(1.0, static_cast<double>(members.size()) / static_cast<double>(members_of(seen)));
  const double maturity = std::min(1.0, static_cast<double>(signals_.count()) / mature_points);
  return {.time = moment_at(point.time),
          .since = moment_at(lead.support > 0 ? std::min(lead.since, point.time) : point.time),
          .value = point.value,
          .range = seen.range,
          .kind = symptom_of(strongest, seen, point.value),
          .level = severity_of(score),
          .score = score,
          .confidence = (agreement + score) / 2 * (0.7 + 0.3 * maturity),
          .members = std::move(members)};
}

}  // namespace troupe::anomalies
