#include "actors/discovery/ingest/logs/frame_checksum.hpp"

#include <array>

namespace troupe::logs {
namespace {

std::uint32_t with_byte(const common_checksum& checksum, std::uint32_t value, std::uint32_t byte) {
  const std::size_t bits = 8 * checksum.width;
  switch (checksum.kind) {
    case common_checksum::algorithm::sum: return value + byte;
    case common_checksum::algorithm::negated_sum: return value - byte;
    case common_checksum::algorithm::exclusive_or: return value ^ byte;
    case common_checksum::algorithm::crc:
      value ^= byte << (bits - 8);
      for (int bit = 0; bit < 8; ++bit)
        value = value << 1U ^ (value >> (bits - 1) & 1U) * checksum.polynomial;
      break;
    case common_checksum::algorithm::reflected_crc:
      value ^= byte;
      for (int bit = 0; bit < 8; ++bit) value = value >> 1U ^ (value & 1U) * checksum.polynomial;
      break;
  }
  return value;
}

}  // namespace

std::uint32_t common_checksum::of(std::span<const std::uint8_t> bytes) const {
  std::uint32_t value = init;
  for (const std::uint8_t byte : bytes) value = with_byte(*this, value, byte);
  return (value ^ final_xor) & (0xffff'ffffU >> (32 - 8 * width));
}

std::span<const common_checksum> common_checksums() {
  using enum common_checksum::algorithm;
  static constexpr auto checksums = std::to_array<common_checksum>({
      {"XOR", exclusive_or},
      {"SUM-8", sum},
      {"SUM-8 negated", negated_sum},
      {"SUM-8 complemented", sum, 1, 0, 0, 0xff},
      {"SUM-16", sum, 2},
      {"SUM-16 negated", negated_sum, 2},
      {"SUM-16 complemented", sum, 2, 0, 0, 0xffff},
      {"CRC-8/SMBUS", crc, 1, 0x07},
      {"CRC-8/MAXIM-DOW", reflected_crc, 1, 0x8c},
      {"CRC-16/MODBUS", reflected_crc, 2, 0xa001, 0xffff},
      {"CRC-16/ARC", reflected_crc, 2, 0xa001},
      {"CRC-16/CCITT-FALSE", crc, 2, 0x1021, 0xffff},
      {"CRC-16/XMODEM", crc, 2, 0x1021},
      {"CRC-16/KERMIT", reflected_crc, 2, 0x8408},
      {"CRC-16/X-25", reflected_crc, 2, 0x8408, 0xffff, 0xffff},
      {"CRC-32", reflected_crc, 4, 0xedb8'8320, 0xffff'ffff, 0xffff'ffff},
  });
  return checksums;
}

std::size_t read_unsigned(std::span<const std::uint8_t> bytes, bool little_endian) {
  std::size_t value = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    value = value << 8U | bytes[little_endian ? bytes.size() - 1 - i : i];
  return value;
}

bool frame_checksum::holds(std::span<const std::uint8_t> frame) const {
  if (frame.size() < from + 2 + width + end_mark_bytes) return false;
  const std::size_t offset = frame.size() - end_mark_bytes - width;
  return of(frame.subspan(from, offset - from)) ==
         read_unsigned(frame.subspan(offset, width), little_endian);
}

}  // namespace troupe::logs
