#pragma once

#include "actors/discovery/ingest/logs/log_parser.hpp"

// Bytes that are written as bits or in base64.

namespace troupe::logs {

/// Packs the digits 0 and 1 of the text, the highest bit first, and fills the last byte up with zeros. Other
/// characters and the prefix 0b are passed over.
[[nodiscard]] byte_string pack_bits(std::string_view text);

/// Returns the number of bits that `pack_bits` finds.
[[nodiscard]] std::size_t count_bits(std::string_view text);

/// Returns the longest run of groups of bits in the text. Groups of two digits only are hex, and no such run.
[[nodiscard]] std::string_view find_bits(std::string_view text);

/// Whether runs of the digits 0 and 1 are more likely bits than hex.
[[nodiscard]] bool look_like_bits(sample_lines runs);

/// Decodes both alphabets of RFC 4648, with or without padding. Returns no bytes if the text is invalid.
[[nodiscard]] byte_string decode_base64(std::string_view text);

/// Whether most of the texts are padded base64, and neither words nor hex.
[[nodiscard]] bool look_like_base64(sample_lines texts);

/// Returns the number of bytes in the longest run of the line that can hardly be anything but hex.
[[nodiscard]] std::size_t evident_hex_bytes(std::string_view line);

}  // namespace troupe::logs
