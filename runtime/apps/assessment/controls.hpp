#pragma once

#include <troupe/result.hpp>

#include <set>

#include "actors/apps/assessment/checks.hpp"

namespace troupe::assessment {

/// A requirement of a standard, and the checks that give evidence about it.
struct control {
  std::string standard = {};
  std::string number = {};
  std::string topic = {};
  bool verified = false;  // The number was compared with the text of the standard.
  std::set<check_id> checks = {};
};

using control_list = std::vector<control>;

/// Reads a text like config/controls.yaml. Errors begin with the line.
[[nodiscard]] result<control_list> parse_controls(const std::string& text);

/// The shipped controls and those of `files`. A later one replaces an earlier one of its standard and number.
[[nodiscard]] result<control_list> load_controls(const std::vector<std::string>& files);

}  // namespace troupe::assessment
