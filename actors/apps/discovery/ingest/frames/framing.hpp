#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/checksum.hpp>
#include <troupe/result.hpp>

namespace troupe::frames {

/// No frame is longer than this, unless it is a line or the packets of TCP confirm its rule.
inline constexpr std::size_t max_frame_bytes = 65'600;
/// Every byte of noise may look like a start, so the work for each has a limit.
inline constexpr std::size_t max_uncertain_bytes = 4096;
/// A larger number is no length.
inline constexpr std::size_t max_length_value = std::size_t{16} << 20U;

/// The size of a frame is `bias` plus the number of `width` bytes at `offset`.
struct length_field {
  std::size_t offset = 0;
  std::size_t width = 1;  // 1 to 4
  bool little_endian = false;
  std::int64_t bias = 0;
  /// The number has 7 bits in each of up to 4 bytes, the lowest first, and counts the bytes behind itself.
  bool is_varint = false;

  friend bool operator==(const length_field&, const length_field&) = default;
};

/// Returns the size of the frame at the beginning of `bytes`. 0 means that more bytes are needed, `nullopt` that
/// the number is no length.
[[nodiscard]] std::optional<std::size_t> stated_size(const length_field& field,
                                                     std::string_view bytes);

/// A checksum of a frame without its escapes. Unless it has an `offset`, it stands near the end, and covers the
/// bytes from `from` up to itself.
struct checksum_field {
  checksum_relation algorithm = {};  // without a range and an encoding
  std::size_t from = 0;
  std::size_t trailing_bytes = 0;  // at the end that it does not cover, including the end mark
  bool little_endian = false;
  checksum_relation::encoding written = checksum_relation::encoding::binary;
  std::size_t gap_bytes = 0;     // before it that it does not cover, such as the * of NMEA
  bool covers_own_byte = false;  // It has fewer than 8 bits, and covers the others of its byte.
  std::optional<std::size_t> offset = {};  // if it stands in the header
  bool covers_only_header = false;         // Its range ends at `offset`.

  friend bool operator==(const checksum_field&, const checksum_field&) = default;
};

/// How a sender keeps the marks out of its data. Frames are delivered with their escapes.
enum class escaping : std::uint8_t {
  none,
  hdlc,  // 7d, and the byte XOR 20
  slip,  // db dc for c0, db dd for db
  dle,   // 10 twice
  cobs,  // Each zero is replaced by the distance to the next, and a zero ends the frame.
};

/// How the frames of a stream begin and end. All that is set must hold for a frame. Its size comes from the
/// first of these that is set: `lines`, `pause`, `length`, `size`, `end`, `starts`, `checksum`.
struct framing {
  std::vector<std::string> starts = {};  // Each frame begins with one of these marks.
  std::optional<length_field> length = {};
  std::size_t size = 0;  // of every frame, if it is not 0
  std::string end = {};  // Each frame ends with this mark.
  escaping escape = escaping::none;
  std::optional<checksum_field> checksum = {};
  bool lines = false;                  // Each piece is a frame.
  bool whole_lines = false;            // Frames begin only where a piece begins.
  std::chrono::microseconds pause{0};  // If it is not 0, a longer pause ends a frame.

  friend bool operator==(const framing&, const framing&) = default;
};

/// Returns the syntax of `--framing`, such as "start=a55a,length=u8@3+5,checksum=sum-8@2".
[[nodiscard]] std::string to_string(const framing& rule);

/// Reads what `to_string` writes. The error names the part that is wrong and shows its syntax.
[[nodiscard]] result<framing> parse_framing(std::string_view text);

/// Returns for example "the start mark a5 5a, the length at 3 and SUM-8".
[[nodiscard]] std::string describe(const framing& rule);

}  // namespace troupe::frames
