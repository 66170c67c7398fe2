#pragma once

#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <map>
#include <string>

namespace troupe::test {

/// Values of counters and gauges by series, for example "troupe_store_calls_total{outcome=hit}".
using metric_values = std::map<std::string, double>;

inline metric_values all_values(const prometheus::Registry& registry) {
  metric_values out;
  for (const auto& family : registry.Collect()) {
    const bool is_counter = family.type == prometheus::MetricType::Counter;
    for (const auto& metric : family.metric) {
      auto series = family.name;
      for (const auto& label : metric.label) {
        series.append("{").append(label.name).append("=").append(label.value).append("}");
      }
      out[series] = is_counter ? metric.counter.value : metric.gauge.value;
    }
  }
  return out;
}

/// Returns the series whose name begins with `prefix` and whose value is not 0, without the prefix.
inline metric_values nonzero_values(const prometheus::Registry& registry,
                                    const std::string& prefix) {
  metric_values out;
  for (const auto& [series, value] : all_values(registry)) {
    if (value != 0 && series.starts_with(prefix)) out[series.substr(prefix.size())] = value;
  }
  return out;
}

}  // namespace troupe::test
