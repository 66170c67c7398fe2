#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <span>
#include <vector>

namespace troupe::chaos {

/// The events of one slice of an objective, and the value of its indicator.
struct slice_events {
  double good = 0;
  double bad = 0;
  std::optional<double> value = {};

  [[nodiscard]] double all() const { return good + bad; }
};

[[nodiscard]] inline slice_events sum_of(std::span<const slice_events> slices) {
  slice_events sum;
  for (const auto& slice : slices) sum = {sum.good + slice.good, sum.bad + slice.bad};
  return sum;
}

/// The forecast of docs/guides/sla.md, with its tuned constants. Whoever tunes them again changes them here too.
class forecast_model {
 public:
  struct prediction {
    double probability = 0;
    std::array<double, 3> seconds = {-1, -1, -1};  // p10, p50 and p90; negative if there are none
  };

  forecast_model(double target, std::size_t window_slices)
      : budget_ratio_(1 - target), window_slices_(static_cast<double>(window_slices)) {
    for (const double memory : {6, 30, 180, 1080, 8640})
      rates_.push_back({.memory = memory, .exposure = 0.5 / budget_ratio_});
  }

  /// Each slice is learned once, when it has ended.
  void learn(const slice_events& slice) {
    const double bad = slice.bad / dispersion_;
    const double events = slice.all() / dispersion_;
    if (events > 0) score_rates(bad, events);
    const double usual = std::max(rates_.back().mean(), 0.02 * budget_ratio_);
    for (auto& rate : rates_) {
      const double prior = &rate == &rates_.back() ? budget_ratio_ : usual;
      rate.shape += (0.5 - rate.shape) / rate.memory + bad;
      rate.exposure += (0.5 / prior - rate.exposure) / rate.memory + events;
    }
  }

  /// `window` has the slices that are covered, the oldest first.
  [[nodiscard]] prediction predict(std::span<const slice_events> window) const {
    const auto total = sum_of(window);
    if (total.bad == 0) return {};
    const double empty_slices = window_slices_ - static_cast<double>(window.size());
    const double traffic = total.all() / static_cast<double>(window.size());
    const double left = budget_ratio_ * traffic * window_slices_ - total.bad;
    if (left < 0) return {1, {0, 0, 0}};
    std::vector<double> horizons{0};
    std::vector<double> exhausted_by{0};
    for (double step = 0; step <= 160; ++step) {
      const double horizon = horizons.emplace_back(std::pow(window_slices_, step / 160));
      const auto gone =
          sum_of(window.first(static_cast<std::size_t>(std::max(horizon - empty_slices, 0.0))));
      const double gained = empty_slices > 0 ? 0 : budget_ratio_ * (traffic * horizon - gone.all());
      exhausted_by.push_back(
          std::max(exhausted_by.back(), chance_above(left + gained + gone.bad, traffic, horizon)));
    }
    prediction out{exhausted_by.back()};
    if (out.probability < 0.05) return out;
    out.seconds = {0.1, 0.5, 0.9};
    for (auto& quantile : out.seconds) {
      const double wanted = quantile * out.probability;
      std::size_t index = 0;
      while (exhausted_by[index + 1] < wanted) ++index;
      const double part =
          (wanted - exhausted_by[index]) / (exhausted_by[index + 1] - exhausted_by[index]);
      quantile = 10 * std::lerp(horizons[index], horizons[index + 1], part);
    }
    return out;
  }

 private:
  /// The fraction of bad events has a Gamma distribution.
  struct error_rate {
    double memory = 0;  // slices
    double shape = 0.5;
    double exposure = 0;
    double score = 0;

    [[nodiscard]] double mean() const { return shape / exposure; }
  };

  void score_rates(double bad, double events) {
    const double mean = rates_[2].mean() * events;
    const double residual = std::pow(bad - mean, 2) / (mean + mean * mean / rates_[2].shape);
    dispersion_ += (std::min(residual * dispersion_, 100.0) - dispersion_) / 360;
    dispersion_ = std::max(dispersion_, 1.0);
    // This is the negative binomial distribution, without the terms that all rates have in common.
    for (auto& rate : rates_) {
      int sign = 0;
      rate.score += ::lgamma_r(rate.shape + bad, &sign) - ::lgamma_r(rate.shape, &sign) +
                    rate.shape * std::log(rate.exposure) -
                    (rate.shape + bad) * std::log(rate.exposure + events) - rate.score / 60;
    }
  }

  /// The probability of more than `limit` bad events in the next `horizon` slices.
  [[nodiscard]] double chance_above(double limit, double traffic, double horizon) const {
    if (limit >= traffic * horizon) return 0;
    if (limit <= 0) return 1;
    const double best_score = std::ranges::max(rates_, {}, &error_rate::score).score;
    const auto faded = [&](double slices) { return slices * (1 - std::exp(-horizon / slices)); };
    double weights = 0;
    double sum = 0;
    for (std::size_t index = 0; index < rates_.size(); ++index) {
      const auto& rate = rates_[index];
      const auto above = [&](double bad_slices) {
        const double mean = bad_slices * traffic;
        const double variance = ((3 + horizon / rate.memory) / rate.shape + dispersion_ / mean) / 9;
        return std::erfc((std::cbrt(limit / mean) - 1 + variance) / std::sqrt(2 * variance)) / 2;
      };
      const double steady = rate.mean() * horizon;
      double chance = above(steady);
      if (index + 1 < rates_.size()) {
        const auto& slower = rates_[index + 1];
        const double slope = (rate.mean() - slower.mean()) / (slower.memory - rate.memory);
        const double trend = slope * slower.memory * (horizon - faded(slower.memory));
        const double usual = rates_.back().mean();
        chance = 0.4 * chance + 0.3 * above(std::max(steady + trend, 0.05 * steady)) +
                 0.3 * above(usual * horizon + (rate.mean() - usual) * faded(4 * rate.memory));
      }
      const double weight = std::max(std::exp(0.2 * (rate.score - best_score)), 0.1);
      weights += weight;
      sum += weight * chance;
    }
    return sum / weights;
  }

  double budget_ratio_;
  double window_slices_;
  std::vector<error_rate> rates_;
  double dispersion_ = 1;
};

}  // namespace troupe::chaos
