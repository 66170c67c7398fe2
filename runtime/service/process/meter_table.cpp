#include "runtime/service/process/meter_table.hpp"

#include <troupe/support/text.hpp>

namespace troupe::detail {
namespace {

prometheus::Labels labels_of_version(const std::string& service, const std::string& version) {
  return {{"service", concat({"services/", service})}, {"version", version}};
}

void export_meter(telemetry::metrics& node, const std::shared_ptr<process_meter>& meter,
                  const prometheus::Labels& labels) {
  node.observable_gauge(
      "troupe_worker_processes", "Worker processes of a version, with its spares",
      [meter] { return static_cast<double>(meter->read_totals().processes); }, labels);
  node.observable_gauge(
      "troupe_worker_resident_memory_bytes", "Resident memory of the worker processes of a version",
      [meter] { return static_cast<double>(meter->read_totals().resident_bytes); }, labels);
  node.observable_counter(
      "troupe_worker_cpu_seconds_total", "Processor time of the worker processes of a version",
      [meter] { return meter->read_totals().cpu_seconds; }, labels);
  node.observable_counter(
      "troupe_worker_crashes_total",
      "Worker processes that have died, failed to start, or were killed at a limit",
      [meter] { return static_cast<double>(meter->crashes()); }, labels);
  node.observable_counter(
      "troupe_worker_restarts_total", "Worker processes that have replaced another",
      [meter] { return static_cast<double>(meter->restarts()); }, labels);
}

}  // namespace

std::shared_ptr<metered_version> meter_table::acquire(
    const std::string& service, const std::string& version,
    const std::shared_ptr<telemetry::metrics>& node, time_point now) {
  sweep(now);
  const prometheus::Labels labels = labels_of_version(service, version);
  const std::lock_guard hold(lock_);
  std::shared_ptr<metered_version> found = entries_[{service, version}].version;
  if (!found) found = std::make_shared<metered_version>(labels.at("service"), version, node);
  entries_[{service, version}] = {found, node};
  export_meter(*node, found->meter, labels);  // The series of a removed service end earlier.
  return found;
}

std::optional<worker_usage> meter_table::usage_of(const std::string& service,
                                                  const std::string& version) {
  std::unique_lock hold(lock_);
  const auto found = entries_.find({service, version});
  if (found == entries_.end() || found->second.version.use_count() == 1) return std::nullopt;
  const std::shared_ptr<process_meter> meter = found->second.version->meter;
  hold.unlock();
  return meter->read_usage();
}

void meter_table::sweep(time_point now) {
  if (now < next_sweep_.load()) return;
  next_sweep_ = now + std::chrono::seconds(1);
  const std::lock_guard hold(lock_);
  for (auto position = entries_.begin(); position != entries_.end();) {
    auto& [name, each] = *position;
    if (!each.unused_since && each.version.use_count() == 1) each.unused_since = now;
    const bool is_over = now - each.unused_since.value_or(now) >= grace_time;
    if (is_over) {
      each.node->remove_series("troupe_worker_", labels_of_version(name.first, name.second));
      each.version->handler_metrics.remove_all();
    }
    position = is_over ? entries_.erase(position) : std::next(position);
  }
}

}  // namespace troupe::detail
