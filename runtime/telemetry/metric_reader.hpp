#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/objective_status.hpp>
#include "runtime/telemetry/metrics.hpp"

namespace troupe::telemetry {

/// Reads the metric of an objective by its name, without collecting the other metrics. Not
/// thread-safe.
///
/// If several series match a selector, their values are added; of summaries, the greatest value
/// counts. If the family of a counter exists but no series matches, the value is 0: nothing of the
/// kind has happened yet.
class metric_reader {
 public:
  explicit metric_reader(std::shared_ptr<metrics> metrics) : metrics_(std::move(metrics)) {}

  /// Returns `nullopt` if there is no metric of that name and kind.
  [[nodiscard]] std::optional<metric_sample> read(const objective& objective);

 private:
  using family = prometheus::MetricFamily;
  using family_source = std::function<const family*()>;  // returns null if there are no series

  [[nodiscard]] const family* find_family(const std::string& name, metric_kind kind);
  [[nodiscard]] family_source find_source(const std::string& name, metric_kind kind);

  std::shared_ptr<metrics> metrics_;
  std::shared_ptr<metric_reader> replacements_;  // see `metrics::replace`; is made on demand
  std::map<std::string, family_source> sources_;
  struct search_backoff {
    std::uint32_t interval = 0;     // reads from one search to the next
    std::uint32_t remaining = 0;    // reads until the next search
    std::uint64_t last_search = 0;  // number of the last search for it
  };
  std::map<std::string, search_backoff> backoffs_;
  std::vector<family> families_;  // result of the last search, without values
  std::uint64_t search_count_ = 0;
};

}  // namespace troupe::telemetry
