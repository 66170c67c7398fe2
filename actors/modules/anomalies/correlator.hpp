#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "actors/modules/anomalies/anomaly.hpp"

namespace troupe::anomalies {

/// Anomalies that began together.
struct incident {
  std::uint64_t id = 0;  // counted from 1
  moment since = {};     // that of the earliest anomaly
  moment until = {};     // the last time at which one of its series was anomalous
  severity level = severity::low;
  bool is_open = true;
  /// The strongest anomaly of each series and of each broken relation, the earliest first.
  std::vector<anomaly> anomalies = {};
  std::size_t omitted = 0;  // alarms beyond `max_anomalies`
};

/// Groups anomalies into incidents. An anomaly joins the open incident that has its series, or else one
/// in which another anomaly began or was raised within `window` of it. An incident closes when all of
/// its series have been calm for `quiet_time`. Times are those of the points.
class correlator {
 public:
  struct options {
    seconds window{120};
    seconds quiet_time{300};
    std::size_t max_incidents =
        256;  // Beyond it the oldest closed one is dropped, or else the oldest.
    std::size_t max_anomalies = 64;  // of one incident
  };

  explicit correlator(const options& limits) : options_(limits) {}

  /// Returns the incident that the anomaly has opened or joined. The reference lasts until the next call.
  const incident& add(anomaly found);

  /// Keeps the open incident of a series open: call it while `verdict::is_anomalous`.
  void extend(std::string_view series, moment time);

  /// Closes the incidents that have been calm for long enough, and returns them.
  std::vector<incident> advance(moment now);

  /// Open and closed ones, in the order in which they were opened.
  [[nodiscard]] const std::deque<incident>& incidents() const { return incidents_; }

 private:
  [[nodiscard]] incident& incident_for(const anomaly& found);

  options options_;
  std::deque<incident> incidents_;
  std::uint64_t last_id_ = 0;
};

}  // namespace troupe::anomalies
