#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <troupe/discovery/format.hpp>
#include <troupe/support/text.hpp>
#include "actors/discovery/pipeline/parser/numbers.hpp"

namespace troupe::parser {

/// Returns a number whose lowest `bits` bits are set, for 1 to 32 bits.
[[nodiscard]] constexpr std::uint32_t all_ones(std::uint32_t bits) noexcept {
  return 0xffffffffU >> (32 - bits);
}

/// Returns the lowest `bits` bits of `value` in the opposite order, for 1 to 32 bits.
[[nodiscard]] std::uint32_t reflect(std::uint32_t value, std::uint32_t bits) noexcept;

/// Whether the parameters fit their algorithm. All other functions require this.
[[nodiscard]] bool is_computable(const checksum_relation& rule) noexcept;

/// Computes checksums by the algorithm and parameters of one rule. The range and the encoding of
/// the rule are left to the caller.
class checksum_function {
 public:
  explicit checksum_function(const checksum_relation& rule) noexcept;

  [[nodiscard]] std::uint32_t operator()(std::span<const std::uint8_t> bytes) const noexcept;
  /// Writes the checksum of each input to the same index of `checksums`. For a CRC and neighbouring inputs
  /// of similar sizes, this is about three times as fast as single calls.
  void compute_each(std::span<const std::span<const std::uint8_t>> inputs,
                    std::span<std::uint32_t> checksums) const noexcept;

 private:
  /// The register of a CRC that is not reflected stands in the upper bits of its word.
  [[nodiscard]] std::uint32_t unused_low_bits() const noexcept {
    return rule_.reflected ? 0 : 32 - rule_.bits;
  }
  /// Returns the CRCs before their final XOR.
  template <std::size_t Count>
  [[nodiscard]] std::array<std::uint32_t, Count> crcs(
      std::span<const std::span<const std::uint8_t>, Count> inputs) const noexcept;

  checksum_relation rule_;
  std::uint32_t initial_register_;          // of a CRC
  std::array<std::uint32_t, 256> table_{};  // of a CRC
};

/// Returns the value that a checksum field of `size` bytes at `offset` should have. A range beyond
/// the end of the message is empty. `nullopt` means that hexadecimal text was expected and is not there.
[[nodiscard]] std::optional<std::uint32_t> expected_checksum(const checksum_relation& rule,
                                                             std::span<const std::uint8_t> message,
                                                             std::size_t offset, std::size_t size);

/// Returns the value that the bytes of a checksum field have, or `nullopt` if they are not digits
/// of the encoding.
[[nodiscard]] inline std::optional<std::uint64_t> stored_checksum(
    checksum_relation::encoding written, std::span<const std::uint8_t> bytes, byte_order order) {
  if (written == checksum_relation::encoding::binary) return read_number(bytes, order);
  if (written == checksum_relation::encoding::bcd) return read_bcd(bytes, order);
  const auto decoded = decode_hex(bytes);
  return decoded ? std::optional(read_number(as_bytes(*decoded), order)) : std::nullopt;
}

}  // namespace troupe::parser
