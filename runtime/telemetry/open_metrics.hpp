#pragma once

#include <prometheus/metric_family.h>

#include <map>
#include <mutex>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "messages/span.hpp"

namespace troupe::telemetry {

/// For each series of a histogram, the latest kept traces of different durations. Thread-safe.
class exemplar_table {
 public:
  /// Has no effect if no histogram measures the span's operation.
  void add(const tracing::span& kept);
  /// Forgets the series whose label has one of these values.
  void remove(const std::set<std::string>& label_values);
  /// What follows the sample of a bucket in OpenMetrics; empty if it has no exemplar.
  [[nodiscard]] std::string text_for(const std::string& histogram,
                                     const prometheus::ClientMetric& series, double above,
                                     double up_to) const;

 private:
  struct exemplar {
    trace_id trace;
    double seconds = 0;
    duration time{0};  // since 1970
  };
  using series_key =
      std::tuple<std::string, std::string, std::string>;  // with a label and its value

  mutable std::mutex lock_;
  std::map<series_key, std::map<int, exemplar>, std::less<>> series_;  // by half powers of two
};

inline constexpr const char* open_metrics_type =
    "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Writes OpenMetrics 1.0. Each sample has exactly the name and the labels that it has in the text format
/// 0.0.4, so a scraper may change between the two.
[[nodiscard]] std::string open_metrics_text(const std::vector<prometheus::MetricFamily>& families,
                                            const exemplar_table& exemplars);

}  // namespace troupe::telemetry
