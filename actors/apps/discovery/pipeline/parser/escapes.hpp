#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::parser {

/// A message without its byte stuffing.
struct unescaped_message {
  std::vector<std::uint8_t> bytes;
  std::vector<std::uint32_t> wire_offsets;  // of each byte, and of the end
};

/// Replaces the escaped pairs of a message. A mark before any other byte stays as it is.
[[nodiscard]] unescaped_message unescape(const escaping& escapes,
                                         std::span<const std::uint8_t> message);

}  // namespace troupe::parser
