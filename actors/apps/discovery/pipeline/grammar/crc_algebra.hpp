#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

// Computes the parameters of a CRC from examples (G. Ewing, "Reverse-Engineering a CRC Algorithm", 2010).

namespace troupe::grammar {

/// Bytes and their checksum.
struct codeword {
  bytes_view covered;
  std::uint32_t checksum = 0;
};

/// Returns the polynomial of a CRC of `bits` bits, without its highest bit. In the difference of two
/// codewords of one size, the initial value and the final XOR cancel out, so the polynomial divides
/// all such differences. `nullopt` means that their greatest common divisor has another degree.
/// Codewords of one size must be neighbours. The work, which is quadratic in their size, is added to `steps`;
/// a step takes 1 to 2 ns.
[[nodiscard]] std::optional<std::uint32_t> solve_polynomial(std::span<const codeword> examples,
                                                            std::uint32_t bits, bool reflected,
                                                            std::int64_t& steps);

/// Returns the digests, with their generator and key, that fit the differences between the example `first`
/// and those that follow it. `shape` gives the kind, the bits and whether it is reflected. The final XOR is
/// left to the caller. Nothing is returned unless the examples differ in enough independent ways to
/// tell a digest from other linear rules. `steps` grows as in `solve_polynomial`.
[[nodiscard]] std::vector<checksum_relation> solve_digest(std::span<const codeword> examples,
                                                          std::size_t first,
                                                          const checksum_relation& shape,
                                                          std::int64_t& steps);

/// Runs the register of a CRC backwards, from a checksum to the value that it had before the bytes.
class crc_rewinder {
 public:
  /// A bit for each of the first offsets of some bytes.
  using start_set = std::bitset<32>;

  /// The polynomial must be odd. The range and the encoding of the rule are left to the caller.
  explicit crc_rewinder(const checksum_relation& rule);

  /// Returns the initial value with which the rule would fit the example.
  [[nodiscard]] std::uint32_t solve_init(const codeword& example) const;

  /// Returns for each of two checksums the offsets from which on the bytes have that checksum. One
  /// pass finds them all, and the second checksum takes hardly any time. The offset `bytes.size()` is never reported.
  [[nodiscard]] std::array<start_set, 2> fitting_starts(
      bytes_view bytes, std::array<std::uint32_t, 2> checksums) const;

 private:
  [[nodiscard]] std::uint32_t last_register(std::uint32_t checksum) const;
  [[nodiscard]] std::uint32_t register_before(std::uint32_t value, std::uint8_t byte) const;

  checksum_relation rule_;
  std::span<const std::uint8_t, 256> fed_bytes_;  // each byte as it enters the register
  // The effect of undoing eight shifts, by the low byte of the register.
  std::array<std::uint32_t, 256> table_{};
};

}  // namespace troupe::grammar
