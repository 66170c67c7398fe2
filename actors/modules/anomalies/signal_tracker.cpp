#include "actors/modules/anomalies/signal_tracker.hpp"

#include <algorithm>
#include <cmath>

#include "actors/modules/anomalies/running_mean.hpp"

namespace troupe::anomalies {
namespace {

/// What is added to the width of the fences, so that narrow ones do not make much of little, depends on
/// the unit of a signal.
enum class signal_unit : std::uint8_t { series, ratio, points };

struct signal_rule {
  signal_unit unit;
  bool is_default;  // docs/guides/anomalies.md says how these were chosen.
};

constexpr std::array<signal_rule, signals::count> tracking_rules{{
    {signal_unit::series, true},   // value
    {signal_unit::series, false},  // median_3
    {signal_unit::series, false},  // mean_4
    {signal_unit::series, true},   // mean_64
    {signal_unit::ratio, true},    // z_score
    {signal_unit::series, true},   // residual
    {signal_unit::ratio, true},    // scaled
    {signal_unit::ratio, true},    // scaled_3
    {signal_unit::ratio, false},   // scaled_16
    {signal_unit::ratio, true},    // roughness
    {signal_unit::points, true},   // repeats
    {signal_unit::series, false},  // distance, which only scales the outlier factor
    {signal_unit::ratio, false},   // outlier_factor
    {signal_unit::ratio, false},   // isolation
}};

constexpr double negligible_fraction = 0.02;  // of the width of the value
constexpr double negligible_count = 8;  // One error after none is no incident, nor one repeat.
constexpr double clip_margin = 0.1;     // of the width of the fences
constexpr std::uint64_t min_points_to_clip = 100;
constexpr double block_points = 128;

// The 48 blocks of a feed by the minute are four days, which does best on labelled metrics. Those have no long
// faster feed, such as a node's own. That gets three weeks, so that a weekend or a weekly job wakes nobody.
double points_in_block(double step) {
  const double seconds = block_points * (step < 30 ? 300 : 60);
  return std::max(block_points, seconds / std::max(step, 1e-3));
}

}  // namespace

observation signal_tracker::push(const sample& point, bool has_all_signals) {
  if (++count_ == 1) {
    last_values_.fill(point.value);
    level_ = point.value;
  }
  has_negatives_ = has_negatives_ || point.value < 0;
  const double expected = track_season(point);
  track_level(point);
  if (has_all_signals) {
    track_shape(point);
  } else {
    std::fill(values_.begin() + signals::distance, values_.end(), unwatched);
  }
  last_values_ = {point.value, last_values_[0]};

  observation seen{.knows_shapes =
                       has_all_signals && fences_.upper(signals::isolation).edge < unwatched};
  for (std::size_t index = 0; index < signals::count; ++index) {
    if (index != signals::distance && (has_all_signals || tracking_rules[index].is_default))
      seen.findings[index] = measure(index, point);
  }
  seen.range = {.low = expected - std::max(0.0F, fences_.lower(signals::residual).edge),
                .expected = expected,
                .high = expected + std::max(0.0F, fences_.upper(signals::residual).edge)};
  if (!has_negatives_)
    seen.range = {std::max(seen.range.low, 0.0), std::max(expected, 0.0),
                  std::max(seen.range.high, 0.0)};
  fences_.learn(point.time, values_, points_in_block(point.step));
  return seen;
}

// What single precision cannot tell apart is no difference.
double signal_tracker::min_difference() const { return 1e-6 * std::abs(level_) + 1e-15; }

double signal_tracker::clipped(std::size_t index, double value, double grain) const {
  if (count_ <= min_points_to_clip) return value;
  const double room = clip_margin * fences_.width(index) + grain;
  return std::min(std::max(value, -fences_.lower(index).edge - room),
                  fences_.upper(index).edge + room);
}

void signal_tracker::track_level(const sample& point) {
  const double value = point.value;
  const double deviation = value - level_;
  const double min_noise = point.grain / 2 + min_difference();
  // The deviation's own part in the divisor bounds the score at 10.
  values_[signals::z_score] =
      deviation / std::sqrt(variance_ + 0.01 * deviation * deviation + min_noise * min_noise);
  update_mean(variance_, deviation * deviation, count_, 128);
  update_mean(level_, value, count_, 16);
  values_[signals::value] = value;
  values_[signals::median_3] = median_of(value, last_values_[0], last_values_[1]);
  update_mean(values_[signals::mean_4], value, count_, 4);
  // Unclipped, a giant spike would keep the slow mean out of its fences for a day.
  update_mean(values_[signals::mean_64], clipped(signals::value, value, point.grain), count_, 64);
  const bool is_repeat = value == last_values_[0];
  values_[signals::repeats] = is_repeat ? values_[signals::repeats] + 1 : 0;
  update_mean(repeat_ratio_, is_repeat ? 1 : 0, count_, 1024);
}

double signal_tracker::track_season(const sample& point) {
  const season_model::forecasts forecast = seasons_.forecast(point.time, level_);
  const double residual = point.value - forecast.blend;
  const double change = std::abs(residual - values_[signals::residual]);
  // On the first days a time of day has few points, whose noise may be small by chance.
  const double noise = 0.7 * noise_.forecast(point.time, usual_change_) + 0.3 * usual_change_ +
                       negligible_fraction * fences_.width(signals::value) + point.grain / 2 +
                       min_difference();
  const bool knows_noise = count_ >= 16;
  const double scaled = knows_noise ? residual / noise : 0;
  values_[signals::residual] = residual;
  values_[signals::scaled] = scaled;
  values_[signals::scaled_3] = median_of(scaled, last_scaled_[0], last_scaled_[1]);
  last_scaled_ = {scaled, last_scaled_[0]};
  update_mean(values_[signals::scaled_16], clipped(signals::scaled, scaled, 0), count_, 16);
  update_mean(values_[signals::roughness], std::min(change / noise, 4.0), count_, 24);
  update_mean(recent_change_, change, count_, 16);

  const double learned_change =
      count_ > min_points_to_clip ? std::min(change, fences_.width(signals::residual) + point.grain)
                                  : change;
  update_mean(usual_change_, learned_change, count_, 512);
  noise_.learn(point.time, learned_change, point.step, 7);
  const double learned = forecast.blend + clipped(signals::residual, residual, point.grain);
  seasons_.learn(point.time, point.value, learned, point.step, forecast);
  return forecast.blend;
}

void signal_tracker::track_shape(const sample& point) {
  const novelty found =
      shapes_.push({static_cast<float>(point.value), static_cast<float>(last_values_[0]),
                    static_cast<float>(values_[signals::mean_4]), static_cast<float>(level_),
                    static_cast<float>(recent_change_)},
                   fences_.block_points() / 2);
  values_[signals::distance] = found.distance;
  values_[signals::outlier_factor] =
      found.distance / (found.neighbour_distance + fences_.upper(signals::distance).usual +
                        2 * point.grain + min_difference());
  values_[signals::isolation] = found.isolation;
}

finding signal_tracker::measure(std::size_t index, const sample& point) const {
  const double value = values_[index];
  const bool is_low = index < signals::two_sided &&
                      -value - fences_.lower(index).edge > value - fences_.upper(index).edge;
  const fence& limit = is_low ? fences_.lower(index) : fences_.upper(index);
  const double outward = is_low ? -value : value;
  if (outward <= limit.usual) return {};

  double width = fences_.width(index);
  double weight = 1;
  switch (tracking_rules[index].unit) {
    case signal_unit::series:
      width += negligible_fraction * fences_.width(signals::value) + min_difference();
      if (!is_low) width += negligible_count * point.grain;
      break;
    case signal_unit::ratio: width += 1; break;
    case signal_unit::points:
      width += negligible_count;
      // A series that is mostly zero, or mostly the same, is not stuck when it repeats itself.
      weight = (1 - repeat_ratio_) * (1 - repeat_ratio_);
      break;
  }
  const double scale = weight / width;
  return {.evidence = std::max(0.0, outward - limit.edge) * scale,
          .support = (outward - limit.usual) * scale,
          .since = limit.is_beyond ? limit.since : point.time,
          .is_low = is_low};
}

void signal_tracker::transfer(state_archive& archive) {
  archive(count_, values_, last_values_, last_scaled_, level_, variance_, recent_change_,
          usual_change_, repeat_ratio_, has_negatives_, fences_, seasons_, noise_, shapes_);
}

}  // namespace troupe::anomalies
