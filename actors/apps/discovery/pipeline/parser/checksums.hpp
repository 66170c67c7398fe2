#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <troupe/discovery/format.hpp>
#include <troupe/support/text.hpp>
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::parser {

/// Returns a number whose lowest `bits` bits are set, for 1 to 32 bits.
[[nodiscard]] constexpr std::uint32_t all_ones(std::uint32_t bits) noexcept {
  return 0xffffffffU >> (32 - bits);
}

/// Returns the lowest `bits` bits of `value` in the opposite order, for 1 to 32 bits.
[[nodiscard]] constexpr std::uint32_t reflect(std::uint32_t value, std::uint32_t bits) noexcept {
  value = (value & 0x55555555U) << 1U | (value >> 1U & 0x55555555U);
  value = (value & 0x33333333U) << 2U | (value >> 2U & 0x33333333U);
  value = (value & 0x0f0f0f0fU) << 4U | (value >> 4U & 0x0f0f0f0fU);
  return __builtin_bswap32(value) >> (32 - bits);
}

/// Computes all entries of a CRC's table from those of the single bits, since the table is linear. Entry 0 must
/// be zero.
void complete_crc_table(std::array<std::uint32_t, 256>& table) noexcept;

/// Returns the bits of its byte that a checksum of fewer than 8 bits takes, and 0xff for all others.
[[nodiscard]] constexpr std::uint8_t checksum_mask(checksum_relation::encoding written,
                                                   std::uint32_t bits) noexcept {
  using enum checksum_relation::encoding;
  if (written != low_bits && written != high_bits) return 0xff;
  return static_cast<std::uint8_t>(all_ones(bits) << (written == high_bits ? 8 - bits : 0));
}
[[nodiscard]] constexpr std::uint8_t checksum_mask(const checksum_relation& rule) noexcept {
  return checksum_mask(rule.written, rule.bits);
}

[[nodiscard]] constexpr bool is_digest(const checksum_relation& rule) noexcept {
  using enum checksum_relation::algorithm;
  return rule.kind == digest || rule.kind == backward_digest;
}

/// Returns the key of a digest one bit later.
[[nodiscard]] constexpr std::uint32_t next_key(const checksum_relation& rule,
                                               std::uint32_t key) noexcept {
  if (!rule.reflected) return key >> 1U ^ (key & 1U) * rule.polynomial;
  return (key << 1U & all_ones(rule.bits)) ^ (key >> (rule.bits - 1)) * rule.polynomial;
}

/// For a `crc_byte`, returns the whole CRC, without a final XOR. Returns other rules as they are.
[[nodiscard]] constexpr checksum_relation uncut(checksum_relation rule) noexcept {
  if (rule.kind != checksum_relation::algorithm::crc_byte) return rule;
  rule.kind = checksum_relation::algorithm::crc;
  rule.bits = rule.crc_bits;
  rule.final_xor = rule.crc_bits = rule.crc_shift = 0;
  return rule;
}

/// Returns the rule for the byte of a CRC that has `shift` bits below it.
[[nodiscard]] constexpr checksum_relation byte_of_crc(checksum_relation crc,
                                                      std::uint32_t shift) noexcept {
  crc.kind = checksum_relation::algorithm::crc_byte;
  crc.crc_bits = static_cast<std::uint8_t>(crc.bits);
  crc.crc_shift = static_cast<std::uint8_t>(shift);
  crc.bits = 8;
  crc.final_xor = crc.final_xor >> shift & 0xffU;
  return crc;
}

/// Whether the parameters fit their algorithm. All other functions require this.
[[nodiscard]] bool is_computable(const checksum_relation& rule) noexcept;

/// Computes checksums by the algorithm and parameters of one rule. The range and the encoding of
/// the rule are left to the caller.
class checksum_function {
 public:
  explicit checksum_function(const checksum_relation& rule) noexcept;

  [[nodiscard]] std::uint32_t operator()(std::span<const std::uint8_t> bytes) const noexcept;

 private:
  /// The register of a CRC that is not reflected stands in the upper bits of its word.
  [[nodiscard]] std::uint32_t unused_low_bits() const noexcept {
    return rule_.reflected ? 0 : 32 - (rule_.crc_bits > 0 ? rule_.crc_bits : rule_.bits);
  }
  /// Returns the CRC before its final XOR.
  [[nodiscard]] std::uint32_t crc(std::span<const std::uint8_t> bytes) const noexcept;

  checksum_relation rule_;
  std::uint32_t initial_register_;          // of a CRC
  std::array<std::uint32_t, 256> table_{};  // of a CRC
};

/// Returns the bytes that a checksum at `offset` covers. A range beyond the end of the message is empty.
[[nodiscard]] std::span<const std::uint8_t> covered_bytes(const checksum_relation& rule,
                                                          std::span<const std::uint8_t> message,
                                                          std::size_t offset) noexcept;

/// Returns the value that a checksum field of `size` bytes at `offset` should have.
/// `nullopt` means that hexadecimal text was expected and is not there.
[[nodiscard]] std::optional<std::uint32_t> expected_checksum(const checksum_relation& rule,
                                                             std::span<const std::uint8_t> message,
                                                             std::size_t offset, std::size_t size);

/// `stored_checksum` for the encodings with digits.
[[nodiscard]] std::optional<std::uint64_t> read_bcd_or_hex(checksum_relation::encoding written,
                                                           std::span<const std::uint8_t> bytes,
                                                           byte_order order);

/// Returns the value that the bytes of a checksum field have, or `nullopt` if they are not digits
/// of the encoding, which must be one of whole bytes.
[[nodiscard]] inline std::optional<std::uint64_t> stored_checksum(
    checksum_relation::encoding written, std::span<const std::uint8_t> bytes, byte_order order) {
  if (written == checksum_relation::encoding::binary) return read_number(bytes, order);
  // Returning the result as it is would make GCC pass the binary one through memory too.
  const auto value = read_bcd_or_hex(written, bytes, order);
  if (!value) return std::nullopt;
  return *value;
}

/// Does the same for any encoding.
[[nodiscard]] std::optional<std::uint64_t> stored_checksum(const checksum_relation& rule,
                                                           std::span<const std::uint8_t> bytes,
                                                           byte_order order);

/// Whether the checksum field of `size` bytes at `offset` has the value that it should have.
[[nodiscard]] bool checksum_holds(const checksum_relation& rule,
                                  std::span<const std::uint8_t> message, std::size_t offset,
                                  std::size_t size, byte_order order);

}  // namespace troupe::parser
