#pragma once

#include <stdexcept>
#include <string>
#include <string_view>

#include "actors/apps/detection/base/address.hpp"

namespace troupe::detection {

/// A value of a condition. One from a list has the line of its entry, and others have 0.
struct operand_value {
  std::string_view text;
  std::size_t line = 0;
};

/// A value is not what its subject needs.
struct bad_operand : std::invalid_argument {
  bad_operand(const std::string& reason, std::size_t entry_line)
      : std::invalid_argument(reason), line(entry_line) {}

  std::size_t line;  // as in `operand_value`
};

[[noreturn]] void reject_word(const operand_value& word, std::string_view reason);

// These throw `bad_operand`. Ranges include their ends.
[[nodiscard]] std::pair<address, address> address_range(const operand_value& value);
[[nodiscard]] float operand_number(const operand_value& value);
/// Returns the numbers for which an operator such as "<" holds; for "!=", those for which it does not.
[[nodiscard]] std::pair<float, float> operand_range(std::string_view operation,
                                                    const operand_value& value);

}  // namespace troupe::detection
