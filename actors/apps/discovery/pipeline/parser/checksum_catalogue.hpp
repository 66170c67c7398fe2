#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <troupe/discovery/format.hpp>

namespace troupe::parser {

struct named_checksum {
  std::string_view name;
  checksum_relation rule;   // without a range
  std::uint32_t check = 0;  // the checksum of the nine bytes "123456789"
};

/// The usual sums, and the CRCs of 8 to 32 bits from G. Cook's "Catalogue of parametrised CRC
/// algorithms". Among those of one width, the common ones come first.
[[nodiscard]] std::span<const named_checksum> checksum_catalogue();

/// For a CRC with `unsent_zeros`, returns the CRC of the catalogue and the constant bytes that give the
/// same values, such as "CRC-16/XMODEM (going on over the unsent bytes 47 0a)", if there are such.
[[nodiscard]] std::optional<std::string> name_with_unsent_bytes(const checksum_relation& rule);

/// Returns the name in the catalogue, or else the algorithm with its parameters.
[[nodiscard]] std::string checksum_name(const checksum_relation& rule);

/// Returns for example "polynomial 0x8005, init 0xffff, reflected, final XOR 0x0000".
[[nodiscard]] std::string checksum_parameters(const checksum_relation& rule);

/// Returns for example "CRC-16/MODBUS of all bytes but the first 2 and the last 4".
[[nodiscard]] std::string describe(const checksum_relation& rule);

}  // namespace troupe::parser
