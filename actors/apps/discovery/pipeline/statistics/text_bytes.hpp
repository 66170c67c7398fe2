#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

namespace troupe::statistics {

/// Returns how many bytes are `is_text_byte`.
[[nodiscard]] inline std::size_t count_text_bytes(std::span<const std::uint8_t> bytes) {
  // Without branches, and with a count of one byte, the compiler looks at many bytes at a time.
  constexpr std::size_t block_size = 240;
  std::size_t count = 0;
  for (std::size_t begin = 0; begin < bytes.size(); begin += block_size) {
    std::uint8_t in_block = 0;
    for (const auto byte : bytes.subspan(begin, std::min(block_size, bytes.size() - begin)))
      in_block += static_cast<std::uint8_t>(
          (static_cast<std::uint8_t>(byte - 0x20) < 0x5f ? 1U : 0U) |
          (static_cast<std::uint8_t>(byte - '\t') < 2 ? 1U : 0U) | (byte == '\r' ? 1U : 0U));
    count += in_block;
  }
  return count;
}

/// Whether more than nine tenths of the bytes are text.
[[nodiscard]] inline bool is_text(std::span<const std::uint8_t> bytes) {
  return count_text_bytes(bytes) * 10 > bytes.size() * 9;
}

}  // namespace troupe::statistics
