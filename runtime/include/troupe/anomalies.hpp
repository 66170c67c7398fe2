#pragma once

// Anomalies in the metrics of a running node. A program that lists `anomalies_module()` links the target
// troupe::anomalies. docs/guides/anomalies.md is the guide.

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/module_definition.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe {

/// The keys `anomalies.*`: `settings.of<troupe::anomalies_settings>().max_series = 20000`.
struct anomalies_settings {
  bool enabled = true;
  duration step = std::chrono::seconds(10);  // between two readings of the metrics
  int max_series = 2000;                     // further ones are not watched
  int shards = 2;
  duration save_every = std::chrono::minutes(30);
  std::vector<std::string> watch = {};  // metrics, as for `node::watch`
  std::string vote = "weighted";        // or majority, or consensus
  std::string mode = "either";          // or statistics, ensemble, or both
  double sensitivity = 1;               // 2 alarms on half of the evidence
};

/// One series that behaves unusually.
struct series_anomaly {
  std::string series;   // for people: `latency{service="pricing"}`, `orders_total{shop="a"}`
  std::string signal;   // rate, errors, latency, queue, crashes, memory, ... or the watched metric
  std::string service;  // empty if the series belongs to none
  std::map<std::string, std::string> labels = {};
  double value = 0;  // when it was worst, and what was expected then
  double expected_low = 0;
  double expected_high = 0;
  std::chrono::system_clock::time_point since = {};
  std::string severity = {};              // low, medium, high or critical
  double confidence = 0;                  // from 0 to 1
  std::vector<std::string> members = {};  // the parts of the detector that agree
  std::string summary = {};               // one sentence
};

/// Anomalies that belong together.
struct node_incident {
  std::string id;  // stays the same while it is open; no other incident of the node has it
  bool is_open = true;
  std::string severity = {};  // the highest of its anomalies
  double confidence = 0;
  std::string service = {};  // where it begins; empty if it concerns no service
  std::string summary = {};  // one sentence
  std::chrono::system_clock::time_point since = {};
  std::chrono::system_clock::time_point until = {};  // when it was last seen
  std::vector<series_anomaly> anomalies = {};        // the earliest first, at most 32
  std::vector<std::string> changes = {};             // rollouts, restarts and reloads at that time
  std::string root_cause = {};                       // from the traces; empty if they show none
};

/// The anomalies of a node: `node.find_module<troupe::anomalies_handle>()`. Using it needs no library
/// beyond the runtime. Thread-safe; no function blocks.
class anomalies_handle : public interface {
 public:
  /// The open incidents and the last 100 that are over, the latest first.
  [[nodiscard]] virtual std::vector<node_incident> incidents() const = 0;
  /// Looks for anomalies in each series of this metric, which need not exist yet. Throws
  /// std::invalid_argument if that is no name of a metric, or if 256 are watched already.
  virtual void watch(const std::string& metric) = 0;
};

/// The module "anomalies". It uses "store", "cluster" and "tracing" if they are present.
[[nodiscard]] module_definition anomalies_module();
/// `anomalies`, for <troupe/program.hpp>. It is in the target troupe::anomalies_commands.
void anomalies_commands(cli::command_table& program);

}  // namespace troupe
