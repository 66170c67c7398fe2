#pragma once

#include <utility>
#include <vector>

#include "runtime/config/keys.hpp"

// The functions with which the tables of keys are written.

namespace troupe::key_makers {

/// Returns a pointer to one member of one section. A plain function, so that the table can hold it.
template <auto Section, auto Member>
option_slot slot_of(options& o) {
  return &((o.*Section).*Member);
}

using measure = config_key::measure;

inline constexpr double ms = 1e6;  // nanoseconds
inline constexpr double second = 1e9;
inline constexpr double hour = 3600e9;
inline constexpr double kib = 1024;
inline constexpr double mib = 1024 * kib;
inline constexpr double gib = 1024 * mib;

inline config_key text(std::string_view name, option_slot (*slot)(options&),
                       std::string_view meaning, std::vector<std::string_view> choices = {}) {
  return {.name = name,
          .slot = slot,
          .unit = measure::none,
          .minimum = 0,
          .maximum = 0,
          .choices = std::move(choices),
          .meaning = meaning};
}

inline config_key flag(std::string_view name, option_slot (*slot)(options&),
                       std::string_view meaning) {
  return {.name = name,
          .slot = slot,
          .unit = measure::none,
          .minimum = 0,
          .maximum = 1,
          .choices = {"true", "false"},
          .meaning = meaning};
}

inline config_key number(std::string_view name, option_slot (*slot)(options&), double minimum,
                         double maximum, std::string_view meaning) {
  return {.name = name,
          .slot = slot,
          .unit = measure::none,
          .minimum = minimum,
          .maximum = maximum,
          .choices = {},
          .meaning = meaning};
}

inline config_key time(std::string_view name, option_slot (*slot)(options&), double minimum,
                       double maximum, std::string_view meaning) {
  return {.name = name,
          .slot = slot,
          .unit = measure::time,
          .minimum = minimum,
          .maximum = maximum,
          .choices = {},
          .meaning = meaning};
}

inline config_key size(std::string_view name, option_slot (*slot)(options&), double minimum,
                       double maximum, std::string_view meaning) {
  return {.name = name,
          .slot = slot,
          .unit = measure::bytes,
          .minimum = minimum,
          .maximum = maximum,
          .choices = {},
          .meaning = meaning};
}

}  // namespace troupe::key_makers
