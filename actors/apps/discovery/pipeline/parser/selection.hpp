#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::parser {

/// Sets `value` to the value of a keyword in a message (see `keyword::source`). It is empty if the
/// message has none.
void keyword_value(const keyword& type_keyword, std::span<const std::uint8_t> bytes, direction dir,
                   std::string& value);

/// The type of a message.
struct selected_type {
  std::uint32_t type = 0;  // index into format::types
  bool known = true;       // false if no type has the keyword values; `type` is then the fallback

  friend bool operator==(const selected_type&, const selected_type&) = default;
};

/// Selects the type by the message's keyword values. If no type has all of them, the last ones are
/// left out one by one. Pass the same `scratch` to every call, so that its memory is reused.
[[nodiscard]] selected_type select_type(const selector& selector,
                                        std::span<const std::uint8_t> bytes, direction dir,
                                        std::vector<std::string>& scratch);

}  // namespace troupe::parser
