#pragma once

#include <troupe/objective_status.hpp>

#include <numeric>

#include "tests/actors/sla/forecast_model.hpp"

namespace troupe::chaos {

/// Returns how far a value is from being good. It is negative for values that have room to spare.
[[nodiscard]] inline double excess_of(double value, const objective& rules) {
  if (rules.by == aggregation::share) return rules.target - value;
  const double above = value - rules.threshold;
  if (rules.op == comparison::equal) return std::abs(above);
  return rules.op == comparison::at_most || rules.op == comparison::below ? above : -above;
}

/// What the samples of one slice have shown, and the events that follow from it by docs/guides/sla.md.
struct slice_model {
  std::int64_t number = 0;
  std::optional<double> worst = {};
  double increase = 0;
  double all = 0;
  double bad = 0;
  double seconds = 0;
  std::vector<double> bounds = {};
  std::vector<double> observations = {};  // in each bucket alone

  void add_observations(const metric_sample& previous, const metric_sample& current) {
    bounds = current.bounds;
    if (previous.bounds != bounds) return observations.clear();
    observations.resize(bounds.size() + 1);
    const bool was_reset = current.cumulative.back() < previous.cumulative.back();
    const auto inside = [](const metric_sample& sample, std::size_t bucket) {
      return sample.cumulative[bucket] - (bucket == 0 ? 0 : sample.cumulative[bucket - 1]);
    };
    for (std::size_t bucket = 0; bucket < observations.size(); ++bucket)
      observations[bucket] += inside(current, bucket) - (was_reset ? 0 : inside(previous, bucket));
  }

  [[nodiscard]] slice_events events(const objective& rules) const {
    if (rules.by == aggregation::share) return counted_events(rules);
    auto value = worst;
    if (rules.kind == metric_kind::histogram) value = quantile(rules.quantile);
    if (rules.by == aggregation::rate && seconds > 0) value = increase / seconds;
    if (rules.by == aggregation::ratio && all > 0) value = increase / all;
    if (!value) return {};
    const bool is_strict = rules.op == comparison::above || rules.op == comparison::below;
    const bool is_good = is_strict ? excess_of(*value, rules) < 0 : excess_of(*value, rules) <= 0;
    return {is_good ? 1.0 : 0.0, is_good ? 0.0 : 1.0, value};
  }

  [[nodiscard]] slice_events counted_events(const objective& rules) const {
    slice_events sum{all - std::min(bad, all), std::min(bad, all)};
    for (std::size_t bucket = 0; bucket < observations.size(); ++bucket) {
      const bool is_good = bucket < bounds.size() && bounds[bucket] <= rules.threshold;
      (is_good ? sum.good : sum.bad) += observations[bucket];
    }
    if (sum.all() > 0) sum.value = sum.good / sum.all();
    return sum;
  }

  /// This is histogram_quantile of Prometheus.
  [[nodiscard]] std::optional<double> quantile(double fraction) const {
    double rank = fraction * std::accumulate(observations.begin(), observations.end(), 0.0);
    if (rank == 0) return std::nullopt;
    std::size_t bucket = 0;
    while (rank > observations[bucket]) rank -= observations[bucket++];
    if (bucket == bounds.size()) return bounds.back();
    const double low = bucket == 0 ? std::min(bounds[0], 0.0) : bounds[bucket - 1];
    return low + (bounds[bucket] - low) * rank / observations[bucket];
  }
};

}  // namespace troupe::chaos
