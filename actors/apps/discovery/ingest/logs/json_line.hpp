#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <troupe/discovery/traffic.hpp>

namespace troupe::logs {

inline constexpr std::string_view left_keys = "keys that vary and were not read";

/// A key that says nothing about the message, such as a label.
struct other_key {
  std::string name;
  std::string values;  // all within it, one after the other
};

/// One message of a JSONL file.
struct line_message {
  std::vector<std::uint8_t> bytes;
  direction dir = direction::client_to_server;
  double seconds = 0;
  std::string flow;  // number or name
  std::vector<other_key> other_keys;
};

/// Tells a person what is wrong with a line.
using line_error = std::string;

/// Parses a JSON object with the keys "hex", "direction" ("c2s" or "s2c"), "t" (seconds) and "flow"
/// (number or text).
[[nodiscard]] std::variant<line_message, line_error> parse_json_line(std::string_view line);

/// Parses pairs of hexadecimal digits. White space between pairs is allowed.
[[nodiscard]] std::variant<std::vector<std::uint8_t>, line_error> parse_hex(std::string_view text);

}  // namespace troupe::logs
