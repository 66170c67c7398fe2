#pragma once

#include <cstddef>
#include <deque>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/modules/anomalies/anomaly.hpp"

namespace troupe::anomalies {

/// What the metrics of a service have counted since it began.
struct service_totals {
  double requests = 0;
  double failures = 0;
  double total_seconds = 0;
  std::map<double, double> buckets = {};  // cumulative counts by their upper bound in seconds
  std::optional<double> waiting = {};     // now; `nullopt` without a queue of its own
};

struct node_totals {
  double cpu_seconds = std::numeric_limits<double>::quiet_NaN();
  double memory_bytes = std::numeric_limits<double>::quiet_NaN();
  std::map<std::string, service_totals> services = {};
};

/// The figures of a node and its services for the last hour, and the changes that may explain them. It only
/// keeps them for people to look at, and judges nothing. A figure that is not known is NaN.
class recent_past {
 public:
  static constexpr seconds max_age{3600};
  static constexpr std::size_t max_points = 360;
  static constexpr std::size_t max_services = 256;
  static constexpr std::size_t max_marks = 256;
  static constexpr std::size_t max_name_bytes = 512;
  static constexpr float unknown = std::numeric_limits<float>::quiet_NaN();

  /// Each point describes the time between two readings.
  struct node_point {
    moment time = {};  // of the later one
    float cores = unknown;
    float memory_bytes = unknown;
  };
  struct service_point {
    float rate = unknown;    // requests in a second
    float errors = unknown;  // the fraction of them that has failed
    float mean_seconds = unknown;
    float p99_seconds = unknown;
    float queue = unknown;
  };
  struct service_record {
    std::deque<service_point> points = {};  // The last one belongs to the last of `points()`.
    std::optional<service_totals> last = {};
  };
  struct mark {
    moment time = {};
    std::string kind = {};
    std::string subject = {};
    std::string text = {};
  };

  /// `elapsed` is the time since the reading before, on a clock that nobody sets.
  void add(moment time, seconds elapsed, node_totals totals);
  /// When there is no room, the oldest mark of the most frequent kind goes, so crashes displace no rollout.
  void add(mark change);

  [[nodiscard]] const std::deque<node_point>& points() const { return points_; }
  [[nodiscard]] const std::map<std::string, service_record>& services() const { return services_; }
  [[nodiscard]] const std::vector<mark>& marks() const { return marks_; }
  /// Those of the last reading that found no room, or whose name is too long.
  [[nodiscard]] std::size_t omitted_services() const { return omitted_; }

 private:
  void admit(const node_totals& totals);
  void forget(moment now);

  std::deque<node_point> points_;
  std::map<std::string, service_record> services_;
  std::vector<mark> marks_;
  std::optional<double> cpu_seconds_;  // `nullopt` before the first reading
  std::size_t omitted_ = 0;
};

}  // namespace troupe::anomalies
