#include "runtime/modules/rollouts/version_metrics.hpp"

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <algorithm>
#include <numeric>

namespace troupe::rollouts {
namespace {

constexpr std::string_view role_metric = "troupe_version_role";
constexpr std::string_view share_metric = "troupe_version_share";
constexpr std::string_view memory_metric = "troupe_model_memory_bytes";
constexpr std::string_view protocols_metric = "troupe_model_protocols";

const char* help_of(std::string_view gauge) {
  if (gauge == role_metric) return "1 for each loaded version, with its role";
  if (gauge == share_metric) return "The fraction of the calls that a version is to get";
  return gauge == memory_metric ? "Memory of a loaded model"
                                : "Protocols that a loaded model can name";
}

std::ptrdiff_t trial_index_of(const plan& current, const std::string& version) {
  const std::vector<std::string>& versions = current.latest.versions;
  const auto found = std::ranges::find(versions, version);
  return current.latest.splits() && found != versions.end() ? found - versions.begin() : -1;
}

}  // namespace

std::string_view role_of(const plan& current, const std::string& version) {
  if (version == current.primary) return "primary";
  if (trial_index_of(current, version) < 0)
    return version == current.previous ? "previous" : "standby";
  const rollout_kind kind = current.latest.options.kind;
  return kind == rollout_kind::experiment ? "variant" : to_string(kind);
}

double percent_of(const plan& current, const std::string& version) {
  const rollout& latest = current.latest;
  if (latest.is_paused) return version == current.primary ? 100 : 0;
  if (const std::ptrdiff_t index = trial_index_of(current, version); index >= 0)
    return latest.percents().at(static_cast<std::size_t>(index));
  if (version != current.primary) return 0;
  const bool loses_calls = latest.splits() && latest.options.kind != rollout_kind::shadow;
  return loses_calls ? 100 - latest.total_percent() : 100;
}

void version_metrics::count(const std::string& version, const fresh_figures& figures) const {
  const prometheus::Labels labels{{"service", service_}, {"version", version}};
  const auto add = [&](const char* name, const char* help, std::uint64_t count) {
    metrics_->counter(name, help, labels).Increment(static_cast<double>(count));
  };
  add("troupe_version_requests_total", "Calls and copies that a version has answered",
      figures.requests);
  add("troupe_version_errors_total", "Those of them that have failed", figures.errors);
  add("troupe_version_failures_total", "Those errors that their callers have not caused",
      figures.failures);
  add("troupe_version_missed_deadlines_total", "Those of them that were not answered in time",
      figures.missed_deadlines);
  add("troupe_variant_requests_total",
      "Calls that a canary or an experiment has assigned to a version", figures.as_variant);
  for (std::size_t mode = 0; mode < max_modes; ++mode) {
    const latency_histogram& times = figures.latency[mode];
    if (times == latency_histogram{}) continue;
    prometheus::Labels by_mode = labels;
    by_mode.emplace("mode", mode < modes_.size() ? modes_[mode] : "default");
    metrics_->latency("troupe_version_seconds", "Time of the calls of a version", by_mode)
        .ObserveMultiple({times.buckets.begin(), times.buckets.end()},
                         std::chrono::duration<double>(times.sum).count());
  }
  if (std::reduce(figures.confidence.begin(), figures.confidence.end()) == 0) return;
  std::vector<double> counts(figures.confidence.begin(), figures.confidence.end());
  counts.push_back(0);  // above 1
  prometheus::BuildHistogram()
      .Name("troupe_version_confidence")
      .Help("Confidence of the results of a version")
      .Register(metrics_->registry())
      .Add(labels, std::vector{0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 1.0})
      .ObserveMultiple(counts, figures.confidence_sum);
}

void version_metrics::set_gauges(std::map<series, double> values) {
  if (values == gauges_) return;
  const auto family_of = [&](std::string_view name) -> prometheus::Family<prometheus::Gauge>& {
    return prometheus::BuildGauge()
        .Name(std::string(name))
        .Help(help_of(name))
        .Register(metrics_->registry());
  };
  for (const auto& [key, value] : values) family_of(key.first).Add(key.second).Set(value);
  for (const auto& [key, value] : gauges_) {
    if (values.contains(key)) continue;
    prometheus::Family<prometheus::Gauge>& family = family_of(key.first);
    family.Remove(&family.Add(key.second));
  }
  gauges_ = std::move(values);
}

void version_metrics::publish(const versioned_service& versions, const plan& current) {
  traffic_split& split = versions.router()->split();
  std::map<std::string, fresh_figures> taken;
  split.visit_figures([&](const std::string& version, version_figures& figures) {
    if (figures.fresh.requests + figures.fresh.as_variant > 0)
      taken.emplace(version, std::exchange(figures.fresh, {}));
  });
  for (const auto& [version, figures] : taken) count(version, figures);
  std::map<series, double> values;
  const plan stand_in{versions.serving()};
  const plan& routed = versions.problem().empty() ? current : stand_in;
  for (const slot_ptr& slot : split.ready_slots()) {
    prometheus::Labels labels{{"service", service_}, {"version", slot->version}};
    values[{share_metric, labels}] = percent_of(routed, slot->version) / 100;
    labels.emplace("role", role_of(current, slot->version));
    values[{role_metric, labels}] = 1;
  }
  for (const auto& [version, size] : versions.sizes()) {
    const prometheus::Labels labels{{"service", service_}, {"version", version}};
    values[{memory_metric, labels}] = static_cast<double>(size.memory_bytes);
    if (size.protocols) values[{protocols_metric, labels}] = static_cast<double>(*size.protocols);
  }
  set_gauges(std::move(values));
}

}  // namespace troupe::rollouts
