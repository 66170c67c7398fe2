#pragma once

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

namespace troupe::grammar {

/// The number of classes of `byte_class_of`.
inline constexpr std::uint32_t byte_class_count = 5;

/// Returns the class of a byte: 0 for zero, 1 for other control characters, 2 for printable ASCII,
/// 3 for the other bytes, and 4 for 0xff. Classes show what a column contains in far fewer messages
/// than values do.
[[nodiscard]] inline std::uint32_t byte_class_of(std::uint8_t byte) noexcept {
  static constexpr auto classes = [] {
    std::array<std::uint8_t, 256> table{};
    for (const auto first_of_class : {1U, 0x20U, 0x7fU, 0xffU})
      for (auto value = first_of_class; value < table.size(); ++value) ++table[value];
    return table;
  }();
  return classes[byte];
}

[[nodiscard]] inline bool are_zeros(std::span<const std::uint8_t> bytes) {
  return std::ranges::all_of(bytes, [](auto byte) { return byte == 0; });
}

}  // namespace troupe::grammar
