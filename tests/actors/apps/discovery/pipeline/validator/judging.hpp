#pragma once

#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/validator/validator.hpp"
#include "tests/actors/apps/discovery/pipeline/parser/builders.hpp"

namespace troupe::judging {

inline traffic_group group_of(const std::vector<std::string>& hex_lines) {
  traffic_group group;
  group.flows.resize(1);
  for (const auto& line : hex_lines) {
    const auto raw = build::hex(line);
    message added;
    added.offset = static_cast<std::uint32_t>(group.bytes.size());
    added.size = static_cast<std::uint32_t>(raw.size());
    group.bytes.insert(group.bytes.end(), raw.begin(), raw.end());
    group.messages.push_back(added);
  }
  return group;
}

/// Returns the first violation as text, or "valid".
inline std::string verdict_on(const format& format, const std::vector<std::string>& messages,
                              validation_level level) {
  const auto result = validator::validate(format, group_of(messages), level, {});
  if (result.violations.empty()) return "valid";
  const auto& first = result.violations.front();
  return std::to_string(first.message) + ' ' + std::to_string(first.offset) + ' ' +
         std::string(to_string(first.level)) + ' ' + first.path + ": " + first.reason;
}

}  // namespace troupe::judging
