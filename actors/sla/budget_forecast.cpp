#include "actors/sla/budget_forecast.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <vector>

namespace troupe::sla {

namespace {

constexpr std::size_t horizon_count = 160;
// The error rate can stay as it is, continue its trend, or return to the long-term rate. The first
// two constants are the probabilities of trend and return. All four were tuned on seeds 1 to 40 of
// six families of simulated processes in bench/forecast. docs/guides/sla.md has the results on other
// processes.
constexpr double trend_weight = 0.3;
constexpr double recovery_weight = 0.3;
constexpr double recovery_memories = 4;   // duration of the return, in memory lengths of the model
constexpr double variance_inflation = 3;  // accounts for changes that no model covers

/// The events that will have left the window after `h` more slices: cumulative sums by age.
class roll_off {
 public:
  explicit roll_off(const slice_window& window) : window_slices_(window.slices()) {
    cumulative_bad_.reserve(window.covered() + 1);
    cumulative_bad_.push_back(0);
    cumulative_events_.push_back(0);
    for (std::size_t age = window.covered(); age-- > 0;) {
      cumulative_bad_.push_back(cumulative_bad_.back() + window.at(age).bad);
      cumulative_events_.push_back(cumulative_events_.back() +
                                   static_cast<double>(window.at(age).all()));
    }
  }

  [[nodiscard]] double bad(double h) const { return leaving_sum(cumulative_bad_, h); }
  [[nodiscard]] double all(double h) const { return leaving_sum(cumulative_events_, h); }

 private:
  // Once the window is full, each new slice removes the oldest one.
  [[nodiscard]] double leaving_sum(const std::vector<double>& sums, double h) const {
    const double leaving_slices = h - static_cast<double>(window_slices_ - (sums.size() - 1));
    if (leaving_slices <= 0) return 0;
    return sums[std::min(static_cast<std::size_t>(leaving_slices), sums.size() - 1)];
  }

  std::size_t window_slices_;
  std::vector<double> cumulative_bad_;
  std::vector<double> cumulative_events_;
};

/// Returns the number of bad events expected in the next `h` slices if the rate, which is now
/// `level` per slice, continues to change by `slope` per slice. The change decreases over time (a
/// damped trend, Gardner and McKenzie 1985).
double expected_bad_with_trend(double level, double slope, double damping, double h) {
  const double trend = slope * damping * (h - damping * (1 - std::exp(-h / damping)));
  return std::max(level * h + trend, 0.05 * level * h);
}

/// Returns the same if the rate returns exponentially to `baseline`.
double expected_bad_with_recovery(double level, double baseline, double recovery_slices, double h) {
  return baseline * h + (level - baseline) * recovery_slices * (1 - std::exp(-h / recovery_slices));
}

/// Returns the number of slices until horizon number `index`.
double horizon(std::size_t index, double window_slices) {
  return std::pow(window_slices, static_cast<double>(index) / horizon_count);
}

duration quantile(const std::array<double, horizon_count + 1>& exhausted_by, double q,
                  double window_slices) {
  const double p = q * exhausted_by.back();
  const auto index =
      static_cast<std::size_t>(std::ranges::lower_bound(exhausted_by, p) - exhausted_by.begin());
  const double lower_horizon = index == 0 ? 0 : horizon(index - 1, window_slices);
  const double lower_probability = index == 0 ? 0 : exhausted_by[index - 1];
  const double fraction =
      (p - lower_probability) / std::max(exhausted_by[index] - lower_probability, 1e-12);
  const double h =
      lower_horizon + std::min(fraction, 1.0) * (horizon(index, window_slices) - lower_horizon);
  return duration(
      static_cast<duration::rep>(h * static_cast<double>(slice_window::resolution.count())));
}

/// Returns P(X > x) for a Gamma distribution with `shape` and `mean`, by the cube-root
/// approximation of Wilson and Hilferty (1931). The error is at most 0.01 in the range that matters
/// here.
double gamma_above(double x, double shape, double mean) {
  if (x <= 0) return 1;
  if (mean <= 0) return 0;
  const double variance = 1 / (9 * shape);
  const double z = (std::cbrt(x / mean) - (1 - variance)) / std::sqrt(variance);
  return 0.5 * std::erfc(z * M_SQRT1_2);
}

/// Combines the forecasts of all models.
class mixture_forecast {
 public:
  mixture_forecast(const error_rate_estimator& error_rate, double events_per_slice)
      : estimates_(error_rate.estimates()),
        dispersion_(error_rate.dispersion()),
        events_per_slice_(events_per_slice) {}

  /// Returns P(more than `free_budget` bad events in the next `h` slices).
  [[nodiscard]] double probability_above(double free_budget, double h) const {
    if (free_budget >= events_per_slice_ * h)
      return 0;  // there cannot be more bad events than events
    double p = 0;
    for (std::size_t i = 0; i < estimates_.size(); ++i)
      p += estimates_[i].weight * probability_above(i, free_budget, h);
    return std::min(p, 1.0);  // The weights add up to 1 only within rounding errors.
  }

 private:
  [[nodiscard]] double probability_above(std::size_t index, double free_budget, double h) const {
    const auto& estimate = estimates_[index];
    const double drift = variance_inflation * (1 + h / (3 * estimate.memory_slices));
    const auto above = [&](double mean) {
      const double relative_variance = drift / estimate.shape + dispersion_ / std::max(mean, 1e-9);
      return gamma_above(free_budget, 1 / relative_variance, mean);
    };
    const double level = estimate.mean * events_per_slice_;
    if (index + 1 == estimates_.size()) return above(level * h);
    const auto& slower_estimate = estimates_[index + 1];
    const double slope = (estimate.mean - slower_estimate.mean) * events_per_slice_ /
                         (slower_estimate.memory_slices - estimate.memory_slices);
    const double baseline = estimates_.back().mean * events_per_slice_;
    return (1 - trend_weight - recovery_weight) * above(level * h) +
           trend_weight *
               above(expected_bad_with_trend(level, slope, slower_estimate.memory_slices, h)) +
           recovery_weight * above(expected_bad_with_recovery(
                                 level, baseline, recovery_memories * estimate.memory_slices, h));
  }

  std::array<error_rate_estimator::estimate, error_rate_estimator::model_count> estimates_;
  double dispersion_;
  double events_per_slice_;  // per slice
};

}  // namespace

budget_state budget_of(const slice_window& window, double target) {
  if (window.covered() == 0) return {};
  const auto scale_to_full =
      static_cast<double>(window.slices()) / static_cast<double>(window.covered());
  return {(1 - target) * static_cast<double>(window.total().all()) * scale_to_full,
          static_cast<double>(window.total().bad)};
}

budget_forecast forecast(const slice_window& window, const error_rate_estimator& error_rate,
                         double target) {
  const auto budget = budget_of(window, target);
  if (budget.allowed <= 0 || budget.spent <= 0) return {};  // there is no data for a forecast
  if (budget.exhausted())
    return {.probability = 1, .p10 = duration{0}, .p50 = duration{0}, .p90 = duration{0}};
  const roll_off leaving(window);
  const double events_per_slice =
      static_cast<double>(window.total().all()) / static_cast<double>(window.covered());
  const mixture_forecast upcoming(error_rate, events_per_slice);
  const bool is_full = window.covered() == window.slices();

  std::array<double, horizon_count + 1> exhausted_by;  // P(exhausted by this horizon)
  const auto window_slices = static_cast<double>(window.slices());
  double probability = 0;
  for (std::size_t i = 0; i <= horizon_count; ++i) {
    const double h = horizon(i, window_slices);
    const double added_budget =
        is_full ? (1 - target) * (events_per_slice * h - leaving.all(h)) : 0;
    const double free_budget = budget.allowed + added_budget - (budget.spent - leaving.bad(h));
    probability = exhausted_by[i] =
        std::max(upcoming.probability_above(free_budget, h), probability);
  }
  budget_forecast out;
  out.probability = probability;
  if (out.probability < exhaustion_possible) return out;
  out.p10 = quantile(exhausted_by, 0.1, window_slices);
  out.p50 = quantile(exhausted_by, 0.5, window_slices);
  out.p90 = quantile(exhausted_by, 0.9, window_slices);
  return out;
}

}  // namespace troupe::sla
