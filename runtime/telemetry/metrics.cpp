#include "runtime/telemetry/metrics.hpp"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <sstream>

#include "runtime/telemetry/open_metrics.hpp"

namespace troupe::telemetry {
namespace {

double seconds(duration d) { return std::chrono::duration<double>(d).count(); }

prometheus::Labels labels_of(const metrics::label_list& listed) {
  prometheus::Labels labels;
  for (const auto& label : listed) labels.emplace(label.name, label.value);
  return labels;
}

metrics::series_filter series_with(std::string_view prefix, const prometheus::Labels& wanted) {
  return [prefix, &wanted](const std::string& family, const metrics::label_list& labels) {
    return family.starts_with(prefix) && std::ranges::includes(labels_of(labels), wanted);
  };
}

// Registering a family and adding a series return the existing ones.
void remove_registered(prometheus::Registry& registry, const prometheus::MetricFamily& found,
                       const prometheus::Labels& labels) {
  const auto remove = [&](auto builder, const auto&... bounds) {
    auto& family = builder.Name(found.name).Help(found.help).Register(registry);
    family.Remove(&family.Add(labels, bounds...));
  };
  if (found.type == prometheus::MetricType::Counter) remove(prometheus::BuildCounter());
  if (found.type == prometheus::MetricType::Gauge) remove(prometheus::BuildGauge());
  if (found.type == prometheus::MetricType::Histogram)
    remove(prometheus::BuildHistogram(), std::vector<double>());
}

void remove_registered_if(prometheus::Registry& registry,
                          const metrics::series_filter& is_removed) {
  for (const prometheus::MetricFamily& family : registry.Collect()) {
    for (const prometheus::ClientMetric& series : family.metric) {
      if (is_removed(family.name, series.label))
        remove_registered(registry, family, labels_of(series.label));
    }
  }
}

}  // namespace

metrics::metrics() : exemplars_(std::make_shared<exemplar_table>()) {}

prometheus::Counter& metrics::counter(const std::string& name, const std::string& help,
                                      const prometheus::Labels& labels) {
  return prometheus::BuildCounter().Name(name).Help(help).Register(registry()).Add(labels);
}

prometheus::Gauge& metrics::gauge(const std::string& name, const std::string& help,
                                  const prometheus::Labels& labels) {
  return prometheus::BuildGauge().Name(name).Help(help).Register(registry_).Add(labels);
}

void metrics::observable_counter(const std::string& name, const std::string& help,
                                 value_callback callback, const prometheus::Labels& labels) {
  add_callback({name, help, prometheus::MetricType::Counter, {}}, std::move(callback), labels);
}

void metrics::observable_gauge(const std::string& name, const std::string& help,
                               value_callback callback, const prometheus::Labels& labels) {
  add_callback({name, help, prometheus::MetricType::Gauge, {}}, std::move(callback), labels);
}

void metrics::add_callback(prometheus::MetricFamily family, value_callback callback,
                           const prometheus::Labels& labels) {
  label_list listed;
  for (const auto& [name, value] : labels) listed.push_back({name, value});
  const std::lock_guard lock(mutex_);
  auto found =
      std::find_if(callback_families_.begin(), callback_families_.end(),
                   [&](const callback_family& one) { return one.family.name == family.name; });
  if (found == callback_families_.end())
    found =
        callback_families_.insert(callback_families_.end(), callback_family{std::move(family), {}});
  found->callbacks[std::move(listed)] = std::move(callback);
}

void metrics::remove_series(std::string_view prefix, const label_values& labels) {
  remove_series_if(series_with(prefix, labels));
  const std::lock_guard lock(mutex_);
  if (replacements_) replacements_->remove_series(prefix, labels);
}

void metrics::remove_series_if(const series_filter& is_removed) {
  prometheus::Registry& registered = registry();
  const std::lock_guard lock(mutex_);
  remove_registered_if(registered, is_removed);
  for (callback_family& each : callback_families_) {
    std::erase_if(each.callbacks,
                  [&](const auto& series) { return is_removed(each.family.name, series.first); });
  }
}

void metrics::before_next_read(std::function<void()> hand_over) {
  const std::lock_guard lock(pending_lock_);
  pending_.push_back(std::move(hand_over));
}

void metrics::before_each_read(std::function<bool()> hand_over) {
  const std::lock_guard lock(pending_lock_);
  repeated_.push_back(std::move(hand_over));
}

void metrics::catch_up() const noexcept {
  const std::lock_guard lock(pending_lock_);
  for (const auto& hand_over : pending_) hand_over();
  pending_.clear();
  std::erase_if(repeated_, [](const auto& hand_over) { return !hand_over(); });
}

void metrics::remove_callbacks() {
  const std::lock_guard lock(mutex_);
  callback_families_.clear();
  if (replacements_) replacements_->remove_callbacks();
}

metrics& metrics::replace(const std::string& name) {
  const std::lock_guard lock(mutex_);
  replaced_names_.insert(name);
  if (!replacements_) replacements_ = std::make_shared<metrics>();
  return *replacements_;
}

std::shared_ptr<metrics> metrics::replacement_of(const std::string& name) const {
  const std::lock_guard lock(mutex_);
  return replaced_names_.contains(name) ? replacements_ : nullptr;
}

bool metrics::has_callback(std::string_view name) const {
  const std::lock_guard lock(mutex_);
  return std::any_of(callback_families_.begin(), callback_families_.end(),
                     [&](const callback_family& one) { return one.family.name == name; });
}

void metrics::visit_samples(std::string_view name, const sample_visitor& visit) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [family, callbacks] : callback_families_) {
    if (family.name != name) continue;
    for (const auto& [labels, read] : callbacks) visit(labels, read());
  }
}

std::vector<prometheus::MetricFamily> metrics::collect(const name_filter& wanted) const {
  catch_up();
  auto families = registry_.Collect();
  if (wanted) std::erase_if(families, [&](const auto& family) { return !wanted(family.name); });
  const std::lock_guard lock(mutex_);
  for (const auto& [family, callbacks] : callback_families_) {
    if (wanted && !wanted(family.name)) continue;
    auto sampled = family;
    sampled.metric.reserve(callbacks.size());
    for (const auto& [labels, read] : callbacks) {
      prometheus::ClientMetric& sample = sampled.metric.emplace_back();
      sample.label = labels;
      // A sample has one member for each type of metric; the serialiser reads the one for the
      // family's type.
      sample.counter.value = sample.gauge.value = read();
    }
    families.push_back(std::move(sampled));
  }
  if (!replacements_) return families;
  std::erase_if(families,
                [this](const auto& family) { return replaced_names_.contains(family.name); });
  std::ranges::move(replacements_->collect(wanted), std::back_inserter(families));
  return families;
}

std::string metrics::text() const {
  std::ostringstream out;
  prometheus::TextSerializer().Serialize(out, collect());
  return std::move(out).str();
}

std::string metrics::text_with_exemplars() const {
  return open_metrics_text(collect(), *exemplars_);
}

std::vector<double> latency_bounds() {
  std::vector<double> bounds;
  for (std::size_t b = 0; b < latency_histogram::bounded; ++b) {
    bounds.push_back(seconds(latency_histogram::bound(b)));
  }
  return bounds;
}

void flush(latency_histogram& counts, prometheus::Histogram& histogram) {
  if (counts == latency_histogram{}) return;
  histogram.ObserveMultiple({counts.buckets.begin(), counts.buckets.end()}, seconds(counts.sum));
  counts = {};
}

}  // namespace troupe::telemetry

namespace troupe {

prometheus::Histogram& metric_registry::latency(const std::string& name, const std::string& help,
                                                const label_values& labels) {
  return prometheus::BuildHistogram()
      .Name(name)
      .Help(help)
      .Register(registry())
      .Add(labels, telemetry::latency_bounds());
}

void metric_registry::remove_series(std::string_view prefix, const label_values& labels) {
  telemetry::remove_registered_if(registry(), telemetry::series_with(prefix, labels));
}

std::vector<prometheus::MetricFamily> metric_registry::collect(const name_filter&) const {
  return {};
}

}  // namespace troupe
