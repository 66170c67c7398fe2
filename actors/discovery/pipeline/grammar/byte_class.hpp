#pragma once

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cstdint>
#include <span>

namespace troupe::grammar {

/// The number of classes of `byte_class_of`.
inline constexpr std::uint32_t byte_class_count = 5;

/// Returns the class of a byte: 0 for zero, 1 for other control characters, 2 for printable ASCII,
/// 3 for the other bytes, and 4 for 0xff. Classes show what a column contains in far fewer messages
/// than values do.
[[nodiscard]] constexpr std::uint32_t byte_class_of(std::uint8_t byte) noexcept {
  return (byte > 0 ? 1U : 0U) + (byte >= 0x20 ? 1U : 0U) + (byte >= 0x7f ? 1U : 0U) +
         (byte == 0xff ? 1U : 0U);
}

[[nodiscard]] inline bool are_zeros(std::span<const std::uint8_t> bytes) {
  return std::ranges::all_of(bytes, [](auto byte) { return byte == 0; });
}

}  // namespace troupe::grammar
