#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe::questions {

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
};

/// The messages of a group, without escapes, and the series of their fields.
class parsed_traffic {
 public:
  parsed_traffic(const traffic_group& group, const format& inferred);

  struct type_series {
    value_series messages;             // each as a whole
    std::vector<value_series> fields;  // at most 1024
  };

  [[nodiscard]] const std::vector<type_series>& types() const { return types_; }
  [[nodiscard]] std::span<const std::uint8_t> bytes_of(
      const value_series::occurrence& value) const {
    return std::span(bytes_[value.message]).subspan(value.offset, value.size);
  }

 private:
  std::vector<std::vector<std::uint8_t>> bytes_;  // by message
  std::vector<type_series> types_;
};

}  // namespace troupe::questions
