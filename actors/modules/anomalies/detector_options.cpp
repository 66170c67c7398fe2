#include "actors/modules/anomalies/detector_options.hpp"

#include <cmath>

namespace troupe::anomalies {

bool relevance::includes(double value, double expected) const noexcept {
  if (std::abs(value - expected) < min_departure) return false;
  if (value > expected) return harmful != direction::down && value >= expected * min_factor;
  return harmful != direction::up && value * min_factor <= expected;
}

std::string_view to_string(vote rule) noexcept {
  constexpr std::array names{"weighted", "majority", "consensus"};
  return names[static_cast<std::size_t>(rule)];
}

std::string_view to_string(mode voters) noexcept {
  constexpr std::array names{"statistics", "ensemble", "either", "both"};
  return names[static_cast<std::size_t>(voters)];
}

std::string_view to_string(series_kind kind) noexcept {
  constexpr std::array names{"gauge", "counter", "auto"};
  return names[static_cast<std::size_t>(kind)];
}

}  // namespace troupe::anomalies
