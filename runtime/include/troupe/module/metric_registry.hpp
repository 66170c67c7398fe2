#pragma once

#include <troupe/interface.hpp>

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace prometheus {  // A module that uses these includes the headers of prometheus-cpp itself.
class Counter;
class Gauge;
class Histogram;
class Registry;
struct MetricFamily;
}  // namespace prometheus

namespace troupe {

/// Where a module defines its metrics. They appear in `/metrics` and can be used in objectives.
///
/// Looking up a metric by its labels costs about 70 ns, so define each one at the start and keep the
/// reference. Thread-safe. Throws if Prometheus does not allow a name or label.
class metric_registry : public interface {
 public:
  using label_values = std::map<std::string, std::string>;
  using value_callback = std::function<double()>;
  using name_filter = std::function<bool(const std::string&)>;

  /// The returned metric is valid for as long as this object.
  virtual prometheus::Counter& counter(const std::string& name, const std::string& help,
                                       const label_values& labels = {}) = 0;
  virtual prometheus::Gauge& gauge(const std::string& name, const std::string& help,
                                   const label_values& labels = {}) = 0;

  /// Define a metric whose value `callback` returns at each scrape. `callback` must be thread-safe
  /// and fast. It replaces the callback of an earlier metric with the same name and labels, and is
  /// removed before the modules of the node are destroyed.
  virtual void observable_counter(const std::string& name, const std::string& help,
                                  value_callback callback, const label_values& labels = {}) = 0;
  virtual void observable_gauge(const std::string& name, const std::string& help,
                                value_callback callback, const label_values& labels = {}) = 0;

  /// For all other kinds of metrics. Here, names that begin with "troupe_" or "process_" are the node's.
  [[nodiscard]] virtual prometheus::Registry& registry() noexcept = 0;

  /// A histogram in seconds, with the buckets of the node's own latencies.
  virtual prometheus::Histogram& latency(const std::string& name, const std::string& help,
                                         const label_values& labels = {});
  /// Removes the counters, gauges and histograms whose names begin like this and that have these labels, among
  /// others. Nobody may use a reference to one of them any more.
  virtual void remove_series(std::string_view prefix, const label_values& labels);
  /// Returns the current samples of all families, or of the wanted ones. No `value_callback` may call it.
  [[nodiscard]] virtual std::vector<prometheus::MetricFamily> collect(
      const name_filter& wanted = {}) const;
};

}  // namespace troupe
