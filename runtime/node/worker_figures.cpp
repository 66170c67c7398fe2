#include "runtime/node/worker_figures.hpp"

#include <nlohmann/json.hpp>

#include <optional>
#include <tuple>

namespace troupe::detail {
namespace {

/// One reading of the counters and gauges of routers and worker processes.
class worker_series {
 public:
  explicit worker_series(const telemetry::metrics& metrics) {
    const auto is_wanted = [](const std::string& name) {
      return name.starts_with("troupe_router_") || name.starts_with("troupe_worker_");
    };
    for (const prometheus::MetricFamily& family : metrics.collect(is_wanted)) {
      const bool is_counter = family.type == prometheus::MetricType::Counter;
      for (const prometheus::ClientMetric& sample : family.metric) {
        prometheus::Labels labels;
        for (const auto& [name, value] : sample.label) labels.emplace(name, value);
        values_[{family.name, std::move(labels)}] =
            is_counter ? sample.counter.value : sample.gauge.value;
      }
    }
  }

  [[nodiscard]] std::optional<double> find(const char* name,
                                           const prometheus::Labels& labels) const {
    const auto found = values_.find({name, labels});
    return found == values_.end() ? std::nullopt : std::optional(found->second);
  }
  [[nodiscard]] std::uint64_t count(const char* name, const prometheus::Labels& labels) const {
    return static_cast<std::uint64_t>(find(name, labels).value_or(0));
  }

 private:
  std::map<std::pair<std::string, prometheus::Labels>, double> values_;
};

struct worker_tally {
  std::uint64_t workers = 0;
  std::uint64_t running = 0;
  std::uint64_t restarts = 0;
};

// Workers are the leaves below "PATH/workers/". A `bare_worker` is at PATH itself.
std::map<std::string_view, worker_tally> tallies_by_service(const tree_snapshot& tree) {
  std::map<std::string_view, worker_tally> tallies;
  for (const tree_entry& entry : tree.entries) {
    if (entry.supervisor) continue;
    const std::string_view path = entry.path;
    worker_tally& tally = tallies[path.substr(0, path.rfind("/workers/"))];
    ++tally.workers;
    tally.running += entry.running ? 1 : 0;
    tally.restarts += entry.restarts;
  }
  return tallies;
}

std::uint64_t failed_calls(const worker_series& series, const std::string& router) {
  std::uint64_t sum = 0;
  for (const char* outcome :
       {"failed", "poisoned", "quarantined", "expired", "abandoned", "refused"})
    sum += series.count("troupe_router_jobs_total", {{"router", router}, {"outcome", outcome}});
  return sum;
}

nlohmann::json figures_of(const inspected_service& service, const worker_series& series,
                          const worker_tally& tally) {
  const prometheus::Labels router{{"router", service.path}};
  nlohmann::json row{
      {"service", service.service},
      {"version", service.version},
      {"shadow", service.is_shadow},
      {"path", service.path},
      {"workers", tally.workers},
      {"running", tally.running},
      {"ejected", service.ejected_workers},
      {"in_flight", series.count("troupe_router_in_flight", router)},
      {"waiting", series.count("troupe_router_waiting", router)},
      {"answered", series.count("troupe_router_jobs_total",
                                {{"router", service.path}, {"outcome", "answered"}})},
      {"failed", failed_calls(series, service.path)},
      {"crashes", series.count("troupe_router_crashes_total", router)},
      {"restarts", tally.restarts}};
  const prometheus::Labels version{{"service", "services/" + service.service},
                                   {"version", service.version}};
  if (!series.find("troupe_worker_processes", version)) return row;
  // A process may also end between two calls, or be replaced while its actor goes on.
  row.update({{"processes", series.count("troupe_worker_processes", version)},
              {"memory_bytes", series.count("troupe_worker_resident_memory_bytes", version)},
              {"cpu_seconds", series.find("troupe_worker_cpu_seconds_total", version).value_or(0)},
              {"crashes", series.count("troupe_worker_crashes_total", version)},
              {"restarts", series.count("troupe_worker_restarts_total", version)}});
  return row;
}

}  // namespace

nlohmann::json worker_figures(const std::vector<inspected_service>& services,
                              const telemetry::metrics& metrics, const tree_snapshot& tree) {
  const worker_series series(metrics);
  std::map<std::string_view, worker_tally> tallies = tallies_by_service(tree);
  std::multimap<std::tuple<bool, bool, std::string>, nlohmann::json> ordered;
  for (const inspected_service& service : services) {
    nlohmann::json row = figures_of(service, series, tallies[service.path]);
    std::tuple rank{!row.contains("processes"), !service.serves_program, service.path};
    ordered.emplace(std::move(rank), std::move(row));
  }
  nlohmann::json rows = nlohmann::json::array();
  for (auto& [rank, row] : ordered) rows.push_back(std::move(row));
  return rows;
}

}  // namespace troupe::detail
