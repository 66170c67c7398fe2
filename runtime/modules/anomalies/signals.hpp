#pragma once

#include <prometheus/metric_family.h>
#include <troupe/cluster_view.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "actors/modules/anomalies/anomaly.hpp"
#include "actors/modules/anomalies/detector_options.hpp"
#include "actors/modules/anomalies/recent_past.hpp"

// Which series a node watches, how they follow from its metrics, and which of their departures matter.

namespace troupe::anomalies {

/// In the order in which they say where an incident begins.
enum class signal : std::uint8_t {
  crashes,
  hosts,
  latency,
  errors,
  queue,
  watched,  // a metric of the program
  rate,
  members,
  memory,
  cpu,
  open_files
};

struct signal_rules {
  std::string_view name;
  relevance relevant = {};
  severity max_level = severity::critical;
};

[[nodiscard]] const signal_rules& rules_of(signal kind) noexcept;

struct series_identity {
  std::string name;  // clean text, such as `latency{service="pricing"}`
  signal kind = signal::watched;
  std::string metric = {};  // of `signal::watched`
  std::string service = {};
  std::map<std::string, std::string> labels = {};
};

/// What the metrics say about one series now.
struct reading {
  enum class form : std::uint8_t {
    level,    // `amount` is the value.
    rate,     // The value is the growth of `amount` in a second.
    quotient  // It is the growth of `amount` divided by that of `count`.
  };

  form type = form::level;
  double amount = 0;
  double count = 0;
};

using reading_visitor = std::function<void(series_identity, const reading&)>;

/// Visits the signals of the process, and of the services, routers and recorded routes that have had a
/// request.
void read_own_signals(const std::vector<prometheus::MetricFamily>& metrics,
                      const reading_visitor& visit);
/// Visits the members that are up, and the hosts of each service. A node that is alone has neither.
void read_cluster_signals(const cluster_view& view, const reading_visitor& visit);
/// Visits each series of a metric of the program.
void read_watched(const prometheus::MetricFamily& metric, const reading_visitor& visit);

/// The totals of the process, and of the services and recorded routes that have had a request.
[[nodiscard]] node_totals read_totals(const std::vector<prometheus::MetricFamily>& metrics);

/// The series of a signal for a service, or for the node if `service` is empty.
[[nodiscard]] series_identity identity_of(signal kind, const std::string& service = {});

}  // namespace troupe::anomalies
