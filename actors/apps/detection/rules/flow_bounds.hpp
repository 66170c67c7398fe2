#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "actors/apps/detection/base/address.hpp"

// What a flow must be like for a condition to have an outcome. This finds rules that no flow can meet.

namespace troupe::detection {

/// Holds an address, or a number or a name in a form that keeps them apart and numbers in their order.
__extension__ using subject_value = unsigned __int128;

/// Ranges that include their ends.
using subject_values = std::vector<std::pair<subject_value, subject_value>>;

[[nodiscard]] subject_value subject_value_of(const address& host);
[[nodiscard]] subject_value subject_value_of(std::string_view name);

/// Says which values some subjects must have; all others are free. It may admit more flows than the
/// condition does, but never fewer.
struct flow_bounds {
  std::map<std::string, subject_values, std::less<>> subjects = {};
  bool is_impossible = false;
  std::string conflict = {};  // the subject that makes it impossible

  [[nodiscard]] static flow_bounds all_of(std::span<const flow_bounds> parts);
  [[nodiscard]] static flow_bounds any_of(std::span<const flow_bounds> parts);
};

struct outcome_bounds {
  flow_bounds if_yes = {};
  flow_bounds if_no = {};

  /// For the test whether `subject` is among `values`.
  [[nodiscard]] static outcome_bounds among(std::string_view subject, subject_values values);
  /// The same for a feature or a port, which have their own ranges. `transport` is a subject too.
  [[nodiscard]] static outcome_bounds among_numbers(
      std::string_view subject, std::span<const std::pair<float, float>> ranges);
};

}  // namespace troupe::detection
