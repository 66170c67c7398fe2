#pragma once

#include <troupe/result.hpp>

#include <cctz/time_zone.h>

#include <optional>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// The zone of a sensor's clock. The default is UTC.
class time_zone {
 public:
  /// Returns `bad_config` unless `name` is UTC, or a name such as America/New_York that the system has.
  [[nodiscard]] static result<time_zone> load(const std::string& name);

  [[nodiscard]] bool is_utc() const noexcept { return !rules_; }
  /// Converts what the clock has shown. An hour that it repeats counts as the first of the two.
  [[nodiscard]] traffic_time to_utc(traffic_time local) const;

 private:
  // Unlike the zones of the compiler's libstdc++, those of cctz follow the updates of the system's tzdata.
  std::optional<cctz::time_zone> rules_;
};

}  // namespace troupe::detection
