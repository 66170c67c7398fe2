#include "runtime/apps/discovery/module_metrics.hpp"

namespace troupe::detail {

void define_module_metrics(metric_registry& registry, const module_readings& readings) {
  registry.observable_gauge("troupe_sla_objective_met", "1 while the deadline objective holds",
                            [read = readings.objective_met] { return read() ? 1.0 : 0.0; });
  registry.observable_counter(
      "troupe_front_answers_total", "Requests answered from memory on their caller's own thread",
      [read = readings.cached_answers] { return static_cast<double>(read()); });
}

}  // namespace troupe::detail
