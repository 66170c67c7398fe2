#include "actors/apps/detection/records/time_zone.hpp"

#include <cctz/time_zone.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::detection {

result<time_zone> time_zone::load(const std::string& name) {
  time_zone loaded;
  if (name == "UTC") return loaded;
  cctz::time_zone zone;
  // cctz would also take a path, and "localtime", which could mean another zone on each node.
  if (name.empty() || name[0] < 'A' || name[0] > 'Z' || name.find('.') != std::string::npos ||
      !cctz::load_time_zone(name, &zone))
    return error{
        errc::bad_config,
        concat({"detection.time_zone: there is no zone '", clean_text(name.substr(0, 64)),
                "'; use a name such as America/New_York, and install the package tzdata"})};
  loaded.to_utc_ = [zone](traffic_time local) {
    const auto shown = std::chrono::floor<std::chrono::seconds>(local);
    const auto utc = zone.lookup(cctz::civil_second(1970) + shown.count()).pre;
    return std::max(local - shown + utc.time_since_epoch(), traffic_time(0));
  };
  return loaded;
}

}  // namespace troupe::detection
