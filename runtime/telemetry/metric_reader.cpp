#include "runtime/telemetry/metric_reader.hpp"

#include <prometheus/summary.h>

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>

namespace troupe::telemetry {
namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;

// A search for a missing metric looks at every metric (about 100 us). The number of reads between
// two searches therefore grows, up to this limit.
constexpr std::uint32_t max_search_interval = 64;

MetricType type_of(metric_kind kind) {
  switch (kind) {
    case metric_kind::gauge: return MetricType::Gauge;
    case metric_kind::counter: return MetricType::Counter;
    case metric_kind::histogram: return MetricType::Histogram;
    case metric_kind::summary: return MetricType::Summary;
  }
  return MetricType::Untyped;
}

bool fits(const ClientMetric& series, const metric_selector& selector) {
  return std::ranges::all_of(selector.labels, [&](const auto& wanted) {
    return std::ranges::any_of(series.label, [&](const auto& label) {
      return label.name == wanted.first && label.value == wanted.second;
    });
  });
}

/// Registering a family that exists returns the existing one. Its series may be removed at any time, so no
/// reference to one is kept.
auto watch_registered(auto builder, const MetricFamily& found, prometheus::Registry& registry) {
  return [family = &builder.Name(found.name).Help(found.help).Register(registry),
          snapshot = std::vector<MetricFamily>()]() mutable {
    snapshot = family->Collect();
    return snapshot.empty() ? nullptr : &snapshot.front();
  };
}

void add_histogram(const ClientMetric& series, metric_sample& sum) {
  const auto& buckets = series.histogram.bucket;
  std::vector<double> bounds;
  for (const auto& bucket : buckets) {
    if (std::isfinite(bucket.upper_bound)) bounds.push_back(bucket.upper_bound);
  }
  if (sum.cumulative.empty()) {
    sum.bounds = bounds;
    sum.cumulative.resize(bounds.size() + 1, 0);
  }
  if (bounds != sum.bounds || buckets.size() != sum.cumulative.size()) {
    sum.value = std::numeric_limits<double>::quiet_NaN();  // the buckets of the series differ
    return;
  }
  for (std::size_t i = 0; i < buckets.size(); ++i) {
    sum.cumulative[i] += static_cast<double>(buckets[i].cumulative_count);
  }
}

double quantile_of(const ClientMetric& series, double quantile) {
  for (const auto& one : series.summary.quantile) {
    if (std::abs(one.quantile - quantile) < 1e-9) return one.value;
  }
  return std::numeric_limits<double>::quiet_NaN();  // this quantile is not published
}

double sum_counters(const MetricFamily& family, const metric_selector& selector) {
  double sum = 0;
  for (const auto& series : family.metric) {
    if (fits(series, selector)) sum += series.counter.value;
  }
  return sum;
}

}  // namespace

metric_reader::family_source metric_reader::find_source(const std::string& name, metric_kind kind) {
  if (metrics_->has_callback(name)) {
    return [metrics = metrics_, snapshot = family{name, "", MetricType::Untyped, {}}]() mutable {
      snapshot.metric.clear();
      metrics->visit_samples(snapshot.name,
                             [&](const std::vector<ClientMetric::Label>& labels, double value) {
                               ClientMetric series;
                               series.label = labels;
                               series.counter.value = series.gauge.value = value;
                               snapshot.metric.push_back(std::move(series));
                             });
      return &snapshot;
    };
  }
  auto& registry = metrics_->registry();
  const auto found = std::ranges::find(families_, name, &family::name);
  if (found == families_.end() || found->type != type_of(kind)) return {};
  switch (kind) {
    case metric_kind::gauge: return watch_registered(prometheus::BuildGauge(), *found, registry);
    case metric_kind::counter:
      return watch_registered(prometheus::BuildCounter(), *found, registry);
    case metric_kind::histogram:
      return watch_registered(prometheus::BuildHistogram(), *found, registry);
    case metric_kind::summary:
      return watch_registered(prometheus::BuildSummary(), *found, registry);
  }
  return {};
}

const metric_reader::family* metric_reader::find_family(const std::string& name, metric_kind kind) {
  if (auto replacement = metrics_->replacement_of(name)) {
    if (!replacements_) replacements_ = std::make_shared<metric_reader>(std::move(replacement));
    return replacements_->find_family(name, kind);
  }
  const auto key = name + '/' + std::string(to_string(kind));
  const auto source = sources_.find(key);
  if (source != sources_.end()) return source->second();
  auto& backoff = backoffs_[key];
  if (backoff.remaining > 0) {
    --backoff.remaining;
    return nullptr;
  }
  // Missing metrics share their searches: a new one is needed only if there was none since the last
  // search for this metric.
  if (backoff.last_search == search_count_) {
    ++search_count_;
    families_ = metrics_->registry().Collect();
    for (auto& known_family : families_) known_family.metric.clear();
  }
  backoff.last_search = search_count_;
  auto new_source = find_source(name, kind);
  if (!new_source) {
    backoff.interval = std::min(4 * std::max(backoff.interval, 1U), max_search_interval);
    backoff.remaining = backoff.interval - 1;
    return nullptr;
  }
  backoffs_.erase(key);
  return sources_.emplace(key, std::move(new_source)).first->second();
}

std::optional<metric_sample> metric_reader::read(const objective& objective) {
  metrics_->catch_up();
  const auto metric_family = find_family(objective.metric.name, objective.kind);
  if (metric_family == nullptr) return std::nullopt;
  metric_sample out;
  if (objective.kind == metric_kind::counter) {
    out.value = sum_counters(*metric_family, objective.metric);
    if (!objective.of) return out;
    // If both are in the same family, it is read only once.
    const auto denominator = objective.of->name == objective.metric.name
                                 ? metric_family
                                 : find_family(objective.of->name, objective.kind);
    if (denominator == nullptr) return std::nullopt;
    out.of = sum_counters(*denominator, *objective.of);
    return out;
  }
  bool has_series = false;
  for (const auto& series : metric_family->metric) {
    if (!fits(series, objective.metric)) continue;
    if (objective.kind == metric_kind::gauge) out.value += series.gauge.value;
    if (objective.kind == metric_kind::histogram) add_histogram(series, out);
    if (objective.kind == metric_kind::summary) {
      const auto value = quantile_of(series, objective.quantile);
      out.value = has_series ? std::max(out.value, value) : value;
    }
    has_series = true;
  }
  return has_series ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace troupe::telemetry
