#pragma once

#include <troupe/module/metric_registry.hpp>

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/labels.h>
#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "messages/latency_histogram.hpp"

namespace troupe::telemetry {

class exemplar_table;

/// Owns all metrics of a node and writes them in the Prometheus text format 0.0.4.
///
/// Metrics are defined once, at the start. Looking up a metric by its labels costs 67 ns, and a
/// shared histogram has a mutex, so neither is used while a request is processed. Actors count in
/// plain numbers (`latency_histogram`) and hand them over every 100 ms and when they end. Each
/// metric is listed in docs/reference/metrics.md with the question that it answers.
///
/// Thread-safe. Throws if Prometheus does not allow a name or label, which is a defect of the
/// caller.
class metrics final : public metric_registry {
 public:
  using label_list = std::vector<prometheus::ClientMetric::Label>;
  using series_filter = std::function<bool(const std::string& family, const label_list&)>;

  metrics();

  prometheus::Counter& counter(const std::string& name, const std::string& help,
                               const label_values& labels = {}) override;
  prometheus::Gauge& gauge(const std::string& name, const std::string& help,
                           const label_values& labels = {}) override;

  void observable_counter(const std::string& name, const std::string& help, value_callback callback,
                          const label_values& labels = {}) override;
  void observable_gauge(const std::string& name, const std::string& help, value_callback callback,
                        const label_values& labels = {}) override;

  void remove_series(std::string_view prefix, const label_values& labels) override;
  /// The same for any choice of series. It leaves the replacements alone.
  void remove_series_if(const series_filter& is_removed);
  /// Removes all metrics that have a callback, before the objects that the callbacks read are
  /// destroyed. Waits for callbacks that are running.
  void remove_callbacks();
  [[nodiscard]] bool has_callback(std::string_view name) const;

  /// Calls `visit` with the labels and the value of each sample of one family that has callbacks.
  /// Reads nothing else.
  using sample_visitor =
      std::function<void(const std::vector<prometheus::ClientMetric::Label>&, double)>;
  void visit_samples(std::string_view name, const sample_visitor& visit) const;

  [[nodiscard]] std::vector<prometheus::MetricFamily> collect(
      const name_filter& wanted = {}) const override;
  [[nodiscard]] std::string text() const;
  /// The same in OpenMetrics, where histograms carry exemplars.
  [[nodiscard]] std::string text_with_exemplars() const;
  [[nodiscard]] exemplar_table& exemplars() const noexcept { return *exemplars_; }

  [[nodiscard]] prometheus::Registry& registry() noexcept override {
    catch_up();
    return registry_;
  }

  /// Calls the function once, before metrics are next read. It hands over what its owner has counted in plain numbers.
  void before_next_read(std::function<void()> hand_over);
  /// The same before each reading, until the function returns false.
  void before_each_read(std::function<bool()> hand_over);
  /// For readers that keep a metric or a family.
  void catch_up() const noexcept;

  /// Hides the family of this name, now and later. Returns where the program defines the one in its place.
  [[nodiscard]] metrics& replace(const std::string& name);
  /// What `replace` has returned for this name, or null.
  [[nodiscard]] std::shared_ptr<metrics> replacement_of(const std::string& name) const;

 private:
  struct callback_family {
    prometheus::MetricFamily family;                 // without samples
    std::map<label_list, value_callback> callbacks;  // one for each sample
  };

  void add_callback(prometheus::MetricFamily family, value_callback callback,
                    const prometheus::Labels& labels);

  prometheus::Registry registry_;
  mutable std::mutex
      pending_lock_;  // is also held while they run, so that no reader overtakes them
  mutable std::vector<std::function<void()>> pending_;
  mutable std::vector<std::function<bool()>> repeated_;
  mutable std::mutex mutex_;
  std::vector<callback_family> callback_families_;
  std::shared_ptr<exemplar_table> exemplars_;
  std::set<std::string> replaced_names_;
  std::shared_ptr<metrics> replacements_;  // null while there is none
};

/// The metrics as the modules of a program see them. What they define replaces a built-in metric that is not reserved.
[[nodiscard]] std::shared_ptr<metric_registry> metrics_for_program(std::shared_ptr<metrics> all);

/// Returns the upper bounds of the buckets of `latency_histogram`, in seconds.
[[nodiscard]] std::vector<double> latency_bounds();

/// Adds the counts to the histogram and sets them back to zero.
void flush(latency_histogram& counts, prometheus::Histogram& histogram);

/// Defines the usual metrics of a process: resident memory, processor time, open files, start time
/// and version.
void define_process_metrics(metrics& metrics, std::string_view version);

}  // namespace troupe::telemetry
