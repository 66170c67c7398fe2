#include "actors/anomalies/signal_tracker.hpp"

#include <algorithm>
#include <cmath>

#include "actors/anomalies/running_mean.hpp"

namespace troupe::anomalies {
namespace {

/// How a signal is measured. The weights and floors were chosen on labelled series, as docs/anomalies.md
/// describes. A floor is added to the width of the fences, so that narrow ones do not make much of little.
struct signal_rule {
  double weight;
  double fixed_floor;
  double value_floor;  // as a fraction of the width of the value
  double grain_floor;  // in events, upwards only: one error after none is no incident
  bool is_sharp;       // A single point moves it far.
};

constexpr std::array<signal_rule, signals::count> tracking_rules{{
    {1.0, 0, 0.02, 8.0, true},   // value
    {0.7, 0, 0.02, 5.6, false},  // median_3
    {0.7, 0, 0.02, 4.0, true},   // mean_4
    {1.5, 0, 0.20, 1.0, false},  // mean_64
    {0.7, 0.5, 0, 0, true},      // z_score
    {1.0, 0, 0.02, 8.0, true},   // residual
    {1.0, 1.0, 0, 0, true},      // scaled
    {1.0, 0.7, 0, 0, false},     // scaled_3
    {0.7, 1.5, 0, 0, false},     // scaled_16
    {2.0, 0.3, 0, 0, false},     // roughness
    {2.0, 8.0, 0, 0, false},     // repeats
    {0.0, 1.0, 0, 0, true},      // distance, which only scales the outlier factor
    {1.0, 0.5, 0, 0, true},      // outlier_factor
    {1.0, 0.1, 0, 0, true},      // isolation
}};

constexpr double tail_weight =
    0.25;  // Peaks that scatter widen the fence by this part of their quartile range.
constexpr std::uint64_t min_points_to_clip = 100;
constexpr std::uint64_t min_points_to_clip_seasons = 768;
constexpr double block_seconds = 128 * 300;  // 48 of these are three weeks.

}  // namespace

observation signal_tracker::push(const sample& point) {
  if (++count_ == 1) {
    last_values_.fill(point.value);
    level_ = point.value;
  }
  has_negatives_ = has_negatives_ || point.value < 0;
  const double expected = track_season(point);
  track_level(point);
  track_shape(point);
  last_values_ = {point.value, last_values_[0]};

  // Where lone spikes are a habit, the fences of single points are far wider than those of the median of
  // three. There one more spike means little, and the signals that need two points decide.
  const double spikiness =
      (fences_.width(signals::scaled) + 0.5) / (fences_.width(signals::scaled_3) + 0.5);
  const double discount = 1 / (1 + 2.5 * std::clamp(spikiness - 1.8, 0.0, 2.0));
  observation seen;
  for (std::size_t index = 0; index < signals::count; ++index)
    seen.findings[index] = measure(index, point, discount);
  seen.range = {.low = expected - std::max(0.0F, fences_.lower(signals::residual).edge),
                .expected = expected,
                .high = expected + std::max(0.0F, fences_.upper(signals::residual).edge)};
  if (!has_negatives_)
    seen.range = {std::max(seen.range.low, 0.0), std::max(expected, 0.0),
                  std::max(seen.range.high, 0.0)};
  fences_.learn(point.time, values_, std::max(128.0, block_seconds / std::max(point.step, 1e-3)));
  return seen;
}

// What single precision cannot tell apart is no difference.
double signal_tracker::min_difference() const { return 1e-6 * std::abs(level_) + 1e-15; }

double signal_tracker::clipped(std::size_t index, double value, double margin, double grain) const {
  if (count_ < min_points_to_clip) return value;
  const double room = margin * fences_.width(index) + grain;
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
  update_mean(values_[signals::mean_64], clipped(signals::value, value, 0.25, point.grain), count_,
              64);
  const bool is_repeat = value == last_values_[0];
  values_[signals::repeats] = is_repeat ? values_[signals::repeats] + 1 : 0;
  update_mean(repeat_ratio_, is_repeat ? 1 : 0, count_, 1024);
}

double signal_tracker::track_season(const sample& point) {
  const season_model::forecasts forecast = seasons_.forecast(point.time, level_);
  const double residual = point.value - forecast.blend;
  const double change = std::abs(residual - values_[signals::residual]);
  const double noise = 0.7 * noise_.forecast(point.time, usual_change_) + 0.3 * usual_change_ +
                       0.005 * fences_.width(signals::value) + point.grain / 2 + min_difference();
  const bool knows_noise = count_ >= 16;
  const double scaled = knows_noise ? residual / noise : 0;
  values_[signals::residual] = residual;
  values_[signals::scaled] = scaled;
  values_[signals::scaled_3] = median_of(scaled, last_scaled_[0], last_scaled_[1]);
  last_scaled_ = {scaled, last_scaled_[0]};
  update_mean(values_[signals::scaled_16], clipped(signals::scaled, scaled, 0.25, 0), count_, 16);
  update_mean(values_[signals::roughness], std::min(change / noise, 4.0), count_, 24);
  update_mean(recent_change_, change, count_, 16);

  const double learned_change =
      count_ > min_points_to_clip ? std::min(change, fences_.width(signals::residual) + point.grain)
                                  : change;
  update_mean(usual_change_, learned_change, count_, 512);
  noise_.learn(point.time, learned_change, point.step, 7);
  const double learned =
      count_ > min_points_to_clip_seasons
          ? forecast.blend + clipped(signals::residual, residual, 0.1, point.grain)
          : point.value;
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

finding signal_tracker::measure(std::size_t index, const sample& point, double discount) const {
  const signal_rule& rule = tracking_rules[index];
  const double value = values_[index];
  const bool is_low = index < signals::two_sided &&
                      -value - fences_.lower(index).edge > value - fences_.upper(index).edge;
  const fence& limit = is_low ? fences_.lower(index) : fences_.upper(index);
  const double outward = is_low ? -value : value;
  if (outward <= limit.usual) return {};

  double width = fences_.width(index) + tail_weight * limit.tail + rule.fixed_floor;
  if (rule.value_floor > 0)
    width += rule.value_floor * fences_.width(signals::value) + min_difference();
  if (!is_low) width += rule.grain_floor * point.grain;
  double weight = rule.is_sharp ? rule.weight * discount : rule.weight;
  // A series that is mostly zero, or mostly the same, is not stuck when it repeats itself.
  if (index == signals::repeats) weight *= (1 - repeat_ratio_) * (1 - repeat_ratio_);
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
