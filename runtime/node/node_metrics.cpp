#include "runtime/node/node_metrics.hpp"

#include <array>
#include <utility>

#include "runtime/node/watchdog.hpp"

namespace troupe::detail {

prometheus::Gauge& last_reload_gauge(telemetry::metrics& registry) {
  return registry.gauge("troupe_last_reload_successful",
                        "0 if the last reload of the configuration failed");
}

void define_node_metrics(telemetry::metrics& registry, const node_readings& readings) {
  last_reload_gauge(registry).Set(1);
  registry.observable_gauge("troupe_ready", "1 when the node takes requests",
                            [read = readings.ready] { return read() ? 1.0 : 0.0; });
  using report = supervision::supervision_report;
  const auto counted = [&](const char* name, const char* help, std::uint64_t report::*field) {
    registry.observable_counter(name, help, [read = readings.supervision, field] {
      return static_cast<double>(read().*field);
    });
  };
  counted("troupe_actor_starts_total", "Incarnations started by supervisors", &report::starts);
  counted("troupe_actor_deaths_total", "Ends of supervised actors that nobody asked for",
          &report::deaths);
  counted("troupe_actor_restarts_total", "Restarts decided by supervisors", &report::restarts);
  counted("troupe_supervisors_gave_up_total", "Supervisors that gave up", &report::gave_up);
}

void define_watchdog_metrics(telemetry::metrics& registry,
                             const std::shared_ptr<const watchdog>& source) {
  registry.observable_counter("troupe_workers_given_up_total",
                              "Blocking workers that hung and were replaced",
                              [source] { return static_cast<double>(source->workers_given_up()); });
  registry.observable_gauge("troupe_threads_hung", "Threads of workers that hang",
                            [source] { return static_cast<double>(source->hung_threads()); });
}

void define_router_metrics(metric_registry& registry, const std::string& router,
                           const std::shared_ptr<const routing::router_metrics>& source) {
  using metric = routing::router_metrics;
  const auto total = [&](metric::total id) {
    return [source, id] { return static_cast<double>(source->read(id)); };
  };
  const auto level = [&](metric::level id) {
    return [source, id] { return static_cast<double>(source->read(id)); };
  };
  const std::array outcomes{
      std::pair{metric::answered, "answered"}, std::pair{metric::failed, "failed"},
      std::pair{metric::poisoned, "poisoned"}, std::pair{metric::quarantined, "quarantined"},
      std::pair{metric::expired, "expired"},   std::pair{metric::abandoned, "abandoned"},
      std::pair{metric::refused, "refused"},   std::pair{metric::cached, "cached"}};
  for (const auto& [id, name] : outcomes) {
    registry.observable_counter("troupe_router_jobs_total", "Routed jobs by their outcome",
                                total(id), {{"router", router}, {"outcome", name}});
  }
  const prometheus::Labels labels{{"router", router}};
  registry.observable_counter("troupe_router_crashes_total",
                              "Jobs that ended their worker, each time", total(metric::crashes),
                              labels);
  registry.observable_counter("troupe_router_reissued_total",
                              "Jobs queued again after their worker ended", total(metric::reissued),
                              labels);
  registry.observable_counter("troupe_router_late_total",
                              "Late responses to jobs already answered", total(metric::late),
                              labels);
  registry.observable_counter("troupe_router_retries_total",
                              "Jobs that ended their worker and were sent again",
                              total(metric::retried), labels);
  registry.observable_counter(
      "troupe_router_not_retried_total",
      "Jobs that ended their worker and were not tried again: the retry budget was spent",
      total(metric::not_retried), labels);
  registry.observable_counter("troupe_router_hedges_total", "Slow jobs sent to a second worker",
                              total(metric::hedged), labels);
  registry.observable_counter("troupe_router_hedges_won_total",
                              "Of these, answered by the second one first",
                              total(metric::hedges_won), labels);
  registry.observable_gauge("troupe_router_waiting", "Jobs queued or parked",
                            level(metric::waiting), labels);
  registry.observable_gauge("troupe_router_in_flight", "Jobs at a worker", level(metric::in_flight),
                            labels);
  registry.observable_gauge("troupe_router_workers", "Workers that run", level(metric::workers),
                            labels);
}

}  // namespace troupe::detail
