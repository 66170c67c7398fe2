#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/modules/rollouts/versioned_service.hpp"

namespace troupe::rollouts {

/// "primary", "canary", "shadow", "variant", "previous" or "standby".
[[nodiscard]] std::string_view role_of(const plan& current, const std::string& version);
/// The percentage of the calls that it gets, or gets a copy of.
[[nodiscard]] double percent_of(const plan& current, const std::string& version);

/// Publishes the figures of the versions of one service. Not thread-safe.
class version_metrics {
 public:
  version_metrics(std::shared_ptr<metric_registry> metrics, std::string service,
                  std::vector<std::string> modes = {})
      : metrics_(std::move(metrics)), service_(std::move(service)), modes_(std::move(modes)) {}

  void publish(const versioned_service& versions, const plan& current);
  /// Removes the series that say what is loaded.
  void clear() { set_gauges({}); }

 private:
  using series = std::pair<std::string_view, metric_registry::label_values>;

  void count(const std::string& version, const fresh_figures& figures) const;
  void set_gauges(std::map<series, double> values);

  std::shared_ptr<metric_registry> metrics_;
  std::string service_;
  std::vector<std::string> modes_;
  std::map<series, double> gauges_;
};

}  // namespace troupe::rollouts
