#include "runtime/service/process/worker_metrics.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::detail {
namespace {

std::string exported_metric_text(std::string_view raw) {
  if (raw.size() > 256)
    throw std::invalid_argument("a name, a help text or a label has at most 256 bytes");
  return clean_text(raw);
}

void record_in(telemetry::custom_metrics& series, const isolation::metric_message& sample,
               const std::string& name, const std::string& help,
               const telemetry::custom_metrics::labels& labels) {
  using form = isolation::metric_message::form;
  switch (sample.type) {
    case form::counter: return series.counter(name, help, labels)(sample.value);
    case form::histogram: return series.histogram(name, help, sample.bounds, labels)(sample.value);
    case form::gauge: return series.gauge(name, help, labels)(sample.value);
  }
  throw std::invalid_argument("a metric is a counter, a gauge or a histogram");
}

}  // namespace

// A label of the handler makes way as it would in Prometheus.
void metrics_by_version::record(const isolation::metric_message& sample, const std::string& name,
                                const std::string& help, telemetry::custom_metrics::labels labels) {
  if (auto own = labels.extract("version"))
    labels.emplace("exported_version", std::move(own.mapped()));
  labels.emplace("version", version_);
  record_in(series_, sample, name, help, labels);
  const std::lock_guard hold(lock_);
  names_.insert(name);
}

void metrics_by_version::remove_all() {
  const auto has_label = [](const telemetry::metrics::label_list& labels, const std::string& name,
                            const std::string& value) {
    return std::ranges::count(labels, prometheus::ClientMetric::Label{name, value}) > 0;
  };
  const std::lock_guard hold(lock_);
  node_->remove_series_if(
      [&](const std::string& family, const telemetry::metrics::label_list& labels) {
        return names_.contains(family) && has_label(labels, "service", service_) &&
               has_label(labels, "version", version_);
      });
}

void exported_worker_metrics::record(const isolation::metric_message& sample, std::size_t worker,
                                     metrics_by_version& of_version) {
  if (sample.labels.size() > 8 || sample.bounds.size() > 64)
    throw std::invalid_argument("a metric has at most 8 labels and 64 buckets");
  telemetry::custom_metrics::labels labels{{"service", service_}};
  for (const auto& [key, value] : sample.labels) {
    if (key == "service" || key == "worker" || key == "le")
      throw std::invalid_argument("the labels service, worker and le are the node's");
    labels.emplace(exported_metric_text(key), exported_metric_text(value));
  }
  const std::string name = exported_metric_text(sample.name);
  std::string help = exported_metric_text(sample.help);
  // It is written as it is, and these would break the whole page for a scraper.
  std::ranges::replace_if(help, [](char letter) { return letter == '\\' || letter == '\n'; }, ' ');
  is_used_ = true;
  if (sample.type == isolation::metric_message::form::gauge)
    labels.emplace("worker", std::to_string(worker));
  constexpr std::string_view suffix = "_by_version";
  if (name.ends_with(suffix)) {
    record_in(suffixed_series_, sample, name, help, labels);
    static_cast<void>(node_->replace(name));
    return;
  }
  record_in(series_, sample, name, help, labels);
  of_version.record(sample, concat({name, suffix}), help, std::move(labels));
}

}  // namespace troupe::detail
