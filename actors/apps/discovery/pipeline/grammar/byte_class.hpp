#pragma once

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <initializer_list>
#include <span>

namespace troupe::grammar {

/// Returns the class of each byte value. Class 0 begins at zero, and the next at each of `class_begins`.
constexpr std::array<std::uint8_t, 256> byte_class_table(
    std::initializer_list<unsigned> class_begins) {
  std::array<std::uint8_t, 256> table{};
  for (const auto begin : class_begins)
    for (auto value = begin; value < table.size(); ++value) ++table[value];
  return table;
}

/// The number of classes of `byte_class_of`.
inline constexpr std::uint32_t byte_class_count = 5;

/// Returns the class of a byte: 0 for zero, 1 for other control characters, 2 for printable ASCII,
/// 3 for the other bytes, and 4 for 0xff. Classes show what a column contains in far fewer messages
/// than values do.
[[nodiscard]] inline std::uint32_t byte_class_of(std::uint8_t byte) noexcept {
  static constexpr auto classes = byte_class_table({1, 0x20, 0x7f, 0xff});
  return classes[byte];
}

[[nodiscard]] inline bool are_zeros(std::span<const std::uint8_t> bytes) {
  return std::ranges::all_of(bytes, [](auto byte) { return byte == 0; });
}

}  // namespace troupe::grammar
