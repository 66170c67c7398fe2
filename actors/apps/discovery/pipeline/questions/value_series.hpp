#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::questions {

/// Where bytes stand in a self-describing encoding. Offsets are those of the first occurrence.
struct value_path {
  std::string text = {};      // "line.gain"; empty outside of an encoding
  std::string encoding = {};  // "json"
  std::string notation =
      {};  // such as "varint" if the encoding says how to read the value; else empty
  std::uint32_t offset = 0;  // of the whole value
  std::uint32_t size = 0;
  bool moves = false;  // its offset or size varies, or some messages lack it

  /// Returns the path, and which part of the value a field is: "b6 bytes 1-2".
  [[nodiscard]] std::string text_with(const field_hint& field) const;
};

/// Whether two fields of one type share bytes.
[[nodiscard]] bool share_bytes(const field_hint& left, const value_path& left_path,
                               const field_hint& right, const value_path& right_path);

/// The bytes that one field, or any window of bytes, has in the messages of a type.
struct value_series {
  struct occurrence {
    std::uint32_t message = 0;  // index in the traffic group
    std::uint32_t offset = 0;
    std::uint32_t size = 0;
  };

  /// How to read it. `name` is its path in the format, and empty for a window. If it moves,
  /// `offset` and `width` are those of its first occurrence.
  field_hint field;
  bool can_be_hinted = true;                 // false for a part of a text line or a BER tree
  std::vector<occurrence> occurrences = {};  // in the order of time
  value_path path = {};
  double prior = 1;  // less than 1 for a further way to read a value that another series has
  bool has_windows = false;      // bytes at a path, of which any part may be a number
  bool may_name_sender = false;  // a value at a path with few different values
};

/// The messages of a group, without escapes, and the series of their fields. Where a type has a self-describing
/// encoding, its values take the place of the fields that were inferred there.
class parsed_traffic {
 public:
  parsed_traffic(const traffic_group& group, const format& inferred);

  struct type_series {
    value_series messages;             // each as a whole, or its header if the rest is encoded
    std::vector<value_series> fields;  // at most 1024 inferred ones, and those of a tree
    std::uint32_t window_bytes = 256;  // in so many first bytes, any number may be a field
  };

  [[nodiscard]] const std::vector<type_series>& types() const { return types_; }
  /// All messages as one type without a name, since types and encodings may be wrong guesses. Its only fields
  /// are those in digits that several types have. It is `nullopt` if the only type already has all bytes.
  [[nodiscard]] const std::optional<type_series>& across_types() const { return across_types_; }
  /// Returns a copy in which the bits of each byte are in the opposite order.
  [[nodiscard]] parsed_traffic with_reversed_bits() const;
  [[nodiscard]] std::span<const std::uint8_t> bytes_of(
      const value_series::occurrence& value) const {
    return std::span(bytes_[value.message]).subspan(value.offset, value.size);
  }

 private:
  std::vector<std::vector<std::uint8_t>>
      bytes_;  // by message; behind it, its decoded values as text
  std::vector<type_series> types_;
  std::optional<type_series> across_types_;
};

}  // namespace troupe::questions
