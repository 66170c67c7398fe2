#pragma once

#include <troupe/result.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <functional>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// The zone of a sensor's clock. The default is UTC.
class time_zone {
 public:
  /// Returns `bad_config` unless `name` is UTC, or a name such as America/New_York that the system has.
  [[nodiscard]] static result<time_zone> load(const std::string& name) {
    time_zone loaded;
    if (name == "UTC") return loaded;
    // A path, or "localtime", could mean another zone on each node.
    if (!name.empty() && name[0] >= 'A' && name[0] <= 'Z' && name.find('.') == std::string::npos)
      loaded.offset_at_ = find_offsets(name);
    if (loaded.offset_at_) return loaded;
    return error{
        errc::bad_config,
        concat({"detection.time_zone: there is no zone '", clean_text(name.substr(0, 64)),
                "'; use a name such as America/New_York, and install the package tzdata"})};
  }

  [[nodiscard]] bool is_utc() const noexcept { return !offset_at_; }
  /// Converts what the clock has shown. An hour that it repeats counts as the first of the two.
  [[nodiscard]] traffic_time to_utc(traffic_time local) const {
    if (!offset_at_) return local;
    const auto shown = std::chrono::floor<std::chrono::seconds>(local);
    return std::max(local - offset_at_(shown), traffic_time(0));
  }

 private:
  /// Says how far the clock is ahead of UTC when it shows this time.
  using offsets = std::function<std::chrono::seconds(std::chrono::seconds)>;

  /// Returns an empty function for an unknown name. time_zone.cpp defines it with cctz, and own_time_zones.cpp
  /// for a program that is built without.
  [[nodiscard]] static offsets find_offsets(const std::string& name);

  offsets offset_at_;
};

}  // namespace troupe::detection
