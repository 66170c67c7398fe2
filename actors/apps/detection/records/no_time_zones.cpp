// Stands in for time_zone.cpp in a program that is built without cctz.

#include "actors/apps/detection/records/time_zone.hpp"

namespace troupe::detection {

result<time_zone> time_zone::load(const std::string& name) {
  if (name == "UTC") return time_zone();
  return error{errc::bad_config,
               "detection.time_zone: this program knows only UTC; build it with libcctz-dev"};
}

}  // namespace troupe::detection
