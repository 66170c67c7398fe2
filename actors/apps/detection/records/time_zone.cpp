#include "actors/apps/detection/records/time_zone.hpp"

#include <cctz/time_zone.h>

namespace troupe::detection {

time_zone::offsets time_zone::find_offsets(const std::string& name) {
  cctz::time_zone zone;
  if (!cctz::load_time_zone(name, &zone)) return {};
  return [zone](std::chrono::seconds shown) {
    return shown - zone.lookup(cctz::civil_second(1970) + shown.count()).pre.time_since_epoch();
  };
}

}  // namespace troupe::detection
