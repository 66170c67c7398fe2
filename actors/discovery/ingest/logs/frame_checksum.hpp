#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace troupe::logs {

/// One of the checksums that serial devices use most. They only serve to confirm where a frame ends.
struct common_checksum {
  enum class algorithm : std::uint8_t { sum, negated_sum, exclusive_or, crc, reflected_crc };

  std::string_view name;
  algorithm kind = algorithm::sum;
  std::size_t width = 1;         // in bytes
  std::uint32_t polynomial = 0;  // reflected if the CRC is
  std::uint32_t init = 0;
  std::uint32_t final_xor = 0;

  [[nodiscard]] std::uint32_t of(std::span<const std::uint8_t> bytes) const;
};

[[nodiscard]] std::span<const common_checksum> common_checksums();

[[nodiscard]] std::size_t read_unsigned(std::span<const std::uint8_t> bytes, bool little_endian);

/// A checksum at the end of a frame, or before its end mark.
struct frame_checksum : common_checksum {
  std::size_t from = 0;
  std::size_t end_mark_bytes = 0;
  bool little_endian = false;

  [[nodiscard]] bool holds(std::span<const std::uint8_t> frame) const;
};

}  // namespace troupe::logs
