#include "runtime/service/process/worker_metrics.hpp"

#include <troupe/support/clean_text.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::detail {
namespace {

std::string exported_metric_text(std::string_view raw) {
  if (raw.size() > 256)
    throw std::invalid_argument("a name, a help text or a label has at most 256 bytes");
  return clean_text(raw);
}

}  // namespace

void exported_worker_metrics::record(const isolation::metric_message& sample, std::size_t worker) {
  using form = isolation::metric_message::form;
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
  std::ranges::replace_if(
      help, [](char letter) { return letter == '\\' || letter == '\n'; }, ' ');
  is_used_ = true;
  switch (sample.type) {
    case form::counter: return series_.counter(name, help, labels)(sample.value);
    case form::histogram: return series_.histogram(name, help, sample.bounds, labels)(sample.value);
    case form::gauge:
      labels.emplace("worker", std::to_string(worker));
      return series_.gauge(name, help, labels)(sample.value);
  }
  throw std::invalid_argument("a metric is a counter, a gauge or a histogram");
}

}  // namespace troupe::detail
