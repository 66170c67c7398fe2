#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>

namespace troupe::ingest {

using byte_view = std::span<const std::uint8_t>;

/// Reads an unsigned integer from the first `width` (1..8) bytes. `bytes` must have as many.
[[nodiscard]] constexpr std::uint64_t load(byte_view bytes, std::size_t width,
                                           bool little_endian) noexcept {
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < width; ++i) {
    value = (value << 8U) | bytes[little_endian ? width - 1 - i : i];
  }
  return value;
}

[[nodiscard]] constexpr std::uint16_t big16(byte_view bytes, std::size_t offset) noexcept {
  return static_cast<std::uint16_t>((bytes[offset] << 8U) | bytes[offset + 1]);
}

[[nodiscard]] constexpr std::uint32_t big32(byte_view bytes, std::size_t offset) noexcept {
  return static_cast<std::uint32_t>(load(bytes.subspan(offset), 4, false));
}

[[nodiscard]] constexpr std::uint16_t little16(byte_view bytes, std::size_t offset) noexcept {
  return static_cast<std::uint16_t>(load(bytes.subspan(offset), 2, true));
}

[[nodiscard]] constexpr std::uint32_t little32(byte_view bytes, std::size_t offset) noexcept {
  return static_cast<std::uint32_t>(load(bytes.subspan(offset), 4, true));
}

/// Returns the first `size` bytes, or all bytes if there are fewer.
[[nodiscard]] constexpr byte_view at_most(byte_view bytes, std::size_t size) noexcept {
  return bytes.first(size < bytes.size() ? size : bytes.size());
}

/// Empties a vector and frees its memory, which neither `clear()` nor `= {}` does.
template <class Vector>
void free_memory(Vector& vector) {
  Vector().swap(vector);
}

}  // namespace troupe::ingest
