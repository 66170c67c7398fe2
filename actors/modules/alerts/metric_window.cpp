#include "actors/modules/alerts/metric_window.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::alerts {
namespace {

constexpr int points_in_window = 30;

// A total that has fallen was reset, and has counted from 0 since.
metric_sample increase_of(metric_sample now, const metric_sample& before) {
  if (now.cumulative.size() != before.cumulative.size()) return now;
  const bool was_reset = now.cumulative.empty() ? now.value < before.value || now.of < before.of
                                                : now.cumulative.back() < before.cumulative.back();
  if (was_reset) return now;
  now.value -= before.value;
  now.of -= before.of;
  for (std::size_t i = 0; i < now.cumulative.size(); ++i) now.cumulative[i] -= before.cumulative[i];
  return now;
}

// Linear within a bucket, like `histogram_quantile` of Prometheus, but beyond the last bound it is just
// above that bound, so that a threshold there can be exceeded.
double quantile_in(const metric_sample& histogram, double quantile) {
  const auto& [sum, unused, bounds, cumulative] = histogram;
  if (bounds.empty()) return std::nan("");
  const double rank = quantile * cumulative.back();
  const auto index =
      static_cast<std::size_t>(std::ranges::lower_bound(cumulative, rank) - cumulative.begin());
  if (index >= bounds.size()) return std::nextafter(bounds.back(), HUGE_VAL);
  const double lower = index == 0 ? std::min(0.0, bounds[0]) : bounds[index - 1];
  const double below = index == 0 ? 0 : cumulative[index - 1];
  return lower + (bounds[index] - lower) * (rank - below) / (cumulative[index] - below);
}

}  // namespace

metric_window::metric_window(metric_query query, std::optional<time_point> start)
    : query_(std::move(query)) {
  if (start) points_.push_back({*start, {}});
}

std::map<label_map, double> metric_window::add(time_point now, const sample_map& samples) {
  while (points_.size() > 1 && points_[1].time <= now - query_.window) points_.pop_front();
  std::map<label_map, double> values;
  for (const auto& [labels, sample] : samples) {
    if (const auto value = value_of(labels, sample, now)) values.emplace(labels, *value);
  }
  const bool is_due =
      points_.empty() || now - points_.back().time >= query_.window / points_in_window;
  if (is_due && query_.aggregation != rule_aggregation::value) points_.push_back({now, samples});
  return values;
}

std::optional<double> metric_window::value_of(const label_map& labels, const metric_sample& sample,
                                              time_point now) const {
  using enum rule_aggregation;
  const rule_aggregation kind = query_.aggregation;
  if (kind == value && query_.of)
    return sample.of == 0 ? std::nullopt : std::optional(sample.value / sample.of);
  if (kind == value || (kind == quantile && sample.cumulative.empty())) return sample.value;
  if (points_.empty() || points_.front().time >= now) return std::nullopt;
  const point& first = points_.front();
  const auto before = first.samples.find(labels);
  const metric_sample added =
      before == first.samples.end() ? sample : increase_of(sample, before->second);
  if (kind == increase) return added.value;
  if (kind == rate) return added.value / std::chrono::duration<double>(now - first.time).count();
  const double events = added.cumulative.empty() ? added.of : added.cumulative.back();
  if (events < query_.min_events) return std::nullopt;
  return kind == quantile ? quantile_in(added, query_.quantile) : added.value / events;
}

}  // namespace troupe::alerts
