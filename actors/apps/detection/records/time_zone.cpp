#include "actors/apps/detection/records/time_zone.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::detection {

result<time_zone> time_zone::load(const std::string& name) {
  time_zone loaded;
  if (name == "UTC") return loaded;
  // A path, or "localtime", could mean another zone on each node.
  if (!name.empty() && name[0] >= 'A' && name[0] <= 'Z' && !name.contains('.') &&
      cctz::load_time_zone(name, &loaded.rules_.emplace()))
    return loaded;
  return error{errc::bad_config,
               concat({"detection.time_zone: there is no zone '", clean_text(name.substr(0, 64)),
                       "'; use a name such as America/New_York, and install the package tzdata"})};
}

traffic_time time_zone::to_utc(traffic_time local) const {
  if (!rules_) return local;
  const auto shown = std::chrono::floor<std::chrono::seconds>(local);
  const auto utc = rules_->lookup(cctz::civil_second(1970) + shown.count()).pre.time_since_epoch();
  return std::max<traffic_time>(local - (shown - utc), traffic_time(0));
}

}  // namespace troupe::detection
