#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/discovery/pipeline/grammar/scopes.hpp"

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
/// Codewords of one size must be neighbours.
[[nodiscard]] std::optional<std::uint32_t> solve_polynomial(std::span<const codeword> examples,
                                                            std::uint32_t bits, bool reflected);

/// Returns the initial value with which the CRC `rule` fits the example. The polynomial must be odd.
[[nodiscard]] std::uint32_t solve_init(const checksum_relation& rule, const codeword& example);

}  // namespace troupe::grammar
