#include "chaos/engine/simulator/node_counters.hpp"

#include <algorithm>
#include <array>

namespace troupe::chaos {

void add_counters(const telemetry::metrics& metrics, std::map<std::string, double>& counters) {
  constexpr std::array actors{"coordinator", "shard", "worker"};
  for (const auto& family : metrics.collect()) {
    if (family.type != prometheus::MetricType::Counter) continue;
    for (const auto& metric : family.metric) {
      auto name = family.name;
      for (const auto& label : metric.label) {
        if (std::ranges::find(actors, label.name) == actors.end()) name += " " + label.value;
      }
      counters[name] += metric.counter.value;
    }
  }
}

double count_lost_probes(const telemetry::metrics& metrics) {
  double sum = 0;
  for (const auto& family : metrics.collect()) {
    if (family.name != "troupe_breaker_probes_lost_total") continue;
    for (const auto& metric : family.metric) sum += metric.counter.value;
  }
  return sum;
}

}  // namespace troupe::chaos
