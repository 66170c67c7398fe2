#include "actors/modules/anomalies/seasons.hpp"

#include <algorithm>
#include <numeric>
#include <span>

#include "actors/modules/anomalies/running_mean.hpp"

namespace troupe::anomalies {
namespace {

constexpr double min_correlation = 0.5;
constexpr double error_span = 1024;
constexpr std::array cycle_bin_steps{1.0, 12.0};

/// Returns the first lag whose peak is nearly as high as the best, since each multiple of a period has a
/// peak too. A peak counts by its rise over the lowest point before it, which a trend does not have.
double lag_of_peak(std::span<const float> correlations) {
  double lag = 0;
  double best = min_correlation;
  double valley = 1;
  for (std::size_t i = 2; i + 1 < correlations.size(); ++i) {
    const double before = correlations[i - 1];
    const double peak = correlations[i];
    const double after = correlations[i + 1];
    valley = std::min(valley, before);
    if (peak <= before || peak < after || peak < best || peak - valley < min_correlation) continue;
    best = peak + 0.1;
    // The top of a parabola through the three points; a lag that is nearly whole is taken as whole.
    const double shift = (after - before) / (2 * (2 * peak - before - after));
    lag = static_cast<double>(i) + (std::abs(shift) < 0.1 ? 0 : shift);
  }
  return lag;
}

}  // namespace

void cycle_finder::learn(double time, double value, double bin_seconds) {
  const bool fits = bin_seconds < 1.5 * bin_seconds_ && bin_seconds_ < 1.5 * bin_seconds;
  const double ahead = fits ? (time - start_) / bin_seconds_ - static_cast<double>(open_bin_) : 0;
  if (!fits || ahead > bin_count || ahead < -1) {
    *this = {};
    start_ = time;
    bin_seconds_ = bin_seconds;
  }
  const auto bin =
      static_cast<std::uint64_t>(std::max(0.0, std::round((time - start_) / bin_seconds_)));
  while (open_bin_ < bin) {
    // A gap is filled with the period before it, or else with the last value.
    const double source = static_cast<double>(open_bin_) - (lag_ > 0 ? lag_ - 1 : 0);
    const auto filler = static_cast<float>(value_at(source));
    bins_[++open_bin_ % bin_count] = filler;
    open_points_ = 0;
  }
  float& mean = bins_[open_bin_ % bin_count];
  mean = static_cast<float>(mean + (value - mean) / ++open_points_);
  if (open_bin_ >= next_search_) search();
}

double cycle_finder::value_at(double position) const {
  const auto bin = static_cast<std::uint64_t>(std::max(position, 0.0));
  const double before = bins_[bin % bin_count];
  return before + (position - std::floor(position)) * (bins_[(bin + 1) % bin_count] - before);
}

std::optional<double> cycle_finder::forecast(double time) const {
  if (lag_ == 0) return std::nullopt;
  const double position = (time - start_) / bin_seconds_;
  if (position - lag_ > static_cast<double>(open_bin_)) return std::nullopt;
  return median_of(value_at(position - lag_), value_at(position - 2 * lag_),
                   value_at(position - 3 * lag_));
}

std::optional<double> cycle_finder::period() const {
  return lag_ > 0 ? std::optional(lag_ * bin_seconds_) : std::nullopt;
}

void cycle_finder::search() {
  next_search_ = open_bin_ + std::min<std::uint64_t>(open_bin_, bin_count);
  const std::size_t size = std::min<std::uint64_t>(open_bin_, bin_count - 1);
  std::array<float, bin_count + max_lag + 2> centred{};
  for (std::size_t i = 0; i < size; ++i) centred[i] = bins_[(open_bin_ - size + i) % bin_count];
  const std::span<float> values(centred.data(), size);
  const double mean =
      std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(size);
  double variance = 0;
  for (const float value : values) variance += (value - mean) * (value - mean);
  if (!(variance > 0)) return;
  const double scale = 1 / std::sqrt(variance);
  for (float& value : values) value = static_cast<float>((value - mean) * scale);

  std::array<float, max_lag + 2> sums{};
  for (std::size_t i = 0; i < size; ++i)
    for (std::size_t lag = 0; lag < sums.size(); ++lag) sums[lag] += centred[i] * centred[i + lag];
  const std::size_t lags = std::min(sums.size(), size / 3 + 2);
  for (std::size_t lag = 0; lag < lags; ++lag)
    sums[lag] *= static_cast<float>(size) / static_cast<float>(size - lag);
  // An incident can hide the period from one search. It is kept; if it has ended, its errors say so.
  if (const double lag = lag_of_peak(std::span(sums).first(lags)); lag > 0) lag_ = lag;
}

void cycle_finder::transfer(state_archive& archive) {
  archive(start_, bin_seconds_, lag_, open_bin_, next_search_, open_points_, bins_);
  archive.require(lag_ >= 0 && lag_ <= max_lag + 1 && next_search_ >= 96);
}

season_model::forecasts season_model::forecast(double time, double level) const {
  const double by_day = day_.forecast(time, level);
  forecasts next{.each = {by_day, week_.forecast(time, by_day),
                          cycles_[0].forecast(time).value_or(by_day),
                          cycles_[1].forecast(time).value_or(by_day)}};
  const double min_error = std::ranges::min(errors_);
  double total = 0;
  for (std::size_t i = 0; i < forecaster_count; ++i) {
    if (i >= 2 && !cycles_[i - 2].period()) continue;
    const double ratio = errors_[i] > 0 ? std::max(min_error / errors_[i], 1e-9) : 1;
    const double weight = ratio * ratio * ratio * ratio;
    next.blend += weight * (next.each[i] - by_day);
    total += weight;
  }
  next.blend = by_day + next.blend / total;
  return next;
}

void season_model::learn(double time, double value, double clipped, double step,
                         const forecasts& last) {
  // The span grows with the series, so that the errors of a forecaster before it knew anything fade soon.
  const double span = std::min(error_span, 16 + static_cast<double>(++count_) / 4);
  for (std::size_t i = 0; i < forecaster_count; ++i)
    update_mean(errors_[i], std::abs(clipped - last.each[i]), count_, span);
  day_.learn(time, clipped, step, 5);
  week_.learn(time, clipped, step, 3);
  for (std::size_t i = 0; i < cycles_.size(); ++i)
    cycles_[i].learn(time, value, cycle_bin_steps[i] * step);
}

std::optional<double> season_model::period() const {
  const std::size_t best = errors_[2] <= errors_[3] ? 0 : 1;
  if (errors_[2 + best] >= 0.8 * std::min(errors_[0], errors_[1])) return std::nullopt;
  const std::optional<double> found = cycles_[best].period();
  const auto is_near = [&](double known) { return std::abs(*found / known - 1) < 0.03; };
  return found && (is_near(day_seconds) || is_near(week_seconds)) ? std::nullopt : found;
}

}  // namespace troupe::anomalies
