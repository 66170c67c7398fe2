#pragma once

#include <troupe/result.hpp>

#include <functional>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// The zone of a sensor's clock. The default is UTC.
class time_zone {
 public:
  /// Returns `bad_config` unless `name` is UTC, or a name such as America/New_York that the system has. A program
  /// that is built without cctz knows only UTC.
  [[nodiscard]] static result<time_zone> load(const std::string& name);

  [[nodiscard]] bool is_utc() const noexcept { return !to_utc_; }
  /// Converts what the clock has shown. An hour that it repeats counts as the first of the two.
  [[nodiscard]] traffic_time to_utc(traffic_time local) const {
    return to_utc_ ? to_utc_(local) : local;
  }

 private:
  std::function<traffic_time(traffic_time)> to_utc_;
};

}  // namespace troupe::detection
