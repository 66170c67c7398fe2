#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::encodings {

using byte_span = std::span<const std::uint8_t>;

/// A message beyond one of the first two limits does not decode (docs/reference/limits.md).
struct limit {
  static constexpr std::size_t depth = 32;
  static constexpr std::size_t values_per_message = 65'536;
  // The conversion takes quadratic time, and longer numbers are keys rather than quantities.
  static constexpr std::size_t big_integer_bytes = 32;
  static constexpr std::uint32_t header_bytes = 64;
  static constexpr std::uint32_t trailer_bytes = 8;
  static constexpr std::size_t tree_nodes = 4096;
  static constexpr std::size_t tree_occurrences = 2'000'000;
};

/// Bit n says that an encoding may end n bytes before the end of a message.
using trailer_set = std::bitset<limit::trailer_bytes + 1>;

enum class value_kind : std::uint8_t {
  record,  // its children have keys
  list,
  varint,  // of Protocol Buffers, read as int64; the wire does not say whether it is in zigzag
  time,    // in seconds since 1970
  integer,
  real,
  boolean,
  null,
  text,
  bytes,
};

[[nodiscard]] std::string_view to_string(value_kind kind);

[[nodiscard]] constexpr bool is_container(value_kind kind) {
  return kind == value_kind::record || kind == value_kind::list;
}

[[nodiscard]] constexpr bool is_number(value_kind kind) {
  return kind == value_kind::varint || kind == value_kind::time || kind == value_kind::integer ||
         kind == value_kind::real;
}

/// What every decoder gives: one value with all that it contains.
struct value {
  value_kind kind = value_kind::record;
  std::string key = {};                  // within a record: "gain", "12" or "b6"
  std::optional<std::int64_t> tag = {};  // the key, if it is a number on the wire
  std::string text =
      {};  // a number in decimal, "true", "false", "null", or the text or bytes as such
  // Where it stands in the decoded bytes, without its key and length. JSON leaves both at 0.
  std::uint32_t offset = 0;
  std::uint32_t size = 0;
  std::vector<value> children = {};
  /// A tag of CBOR that the decoder does not know, and that may give the value another meaning.
  std::optional<std::uint64_t> unapplied_tag = {};
};

/// Whether bytes are UTF-8 without other control characters than tabs and line ends.
[[nodiscard]] bool is_plain_text(std::string_view bytes);

/// Whether a float is in the range of measured values. Integers that are read as floats seldom are.
[[nodiscard]] bool is_usual_real(double number);

/// Reads the bits of an IEEE 754 number of 2, 4 or 8 bytes.
[[nodiscard]] double real_of(std::uint64_t bits, std::size_t width);

/// The same as the shortest decimal text that gives these bits again.
[[nodiscard]] std::string real_text(std::uint64_t bits, std::size_t width);

}  // namespace troupe::encodings
