#pragma once

#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

// Bytes that are written as bits or in base64, and bytes that are evident in any log.

namespace troupe::logs {

/// Returns no bytes unless the text is hex. Spaces and colons between the bytes are passed over.
[[nodiscard]] byte_string hex_bytes(std::string text);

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

/// A part of a line that can hardly be anything but bytes.
struct evident_run {
  std::string text;
  byte_string bytes;
  bool is_list =
      false;  // Its bytes stand apart, or have a key that names data. Otherwise it is a word of digits.

  /// Whether it is a word that is too long for an identifier or a time.
  [[nodiscard]] bool is_long_word() const { return !is_list && bytes.size() >= 8; }
};

/// Returns at most 64 runs of hex, and the base64 behind a key such as "data".
[[nodiscard]] std::vector<evident_run> evident_runs(std::string_view line);

/// Whether the text behind bytes says that there were more.
[[nodiscard]] bool is_shortened(std::string_view after);

/// Returns the number of bytes in the longest run of the line that can hardly be anything but hex.
[[nodiscard]] std::size_t evident_hex_bytes(std::string_view line);

}  // namespace troupe::logs
