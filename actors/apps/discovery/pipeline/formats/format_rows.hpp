#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::formats {

/// One element of a body, as a line in texts that people read and compare.
struct format_row {
  std::uint32_t depth = 0;  // 0 for the body of the message, more for nested bodies
  std::string name;         // for a case, its bytes
  std::string kind;         // "length", "list", "case", ...
  std::string width;        // size in bytes or where the element ends: "2", "rest", "size * 4 + 2"
  std::string order;        // "big", "little" or empty
  std::string relation;     // "value = bytes that follow", "crc32 from byte 0" or empty
  std::string shape;        // kind, width, order and relation, without names
  /// Offset from the start of the message, if it is the same in all messages.
  std::optional<std::uint32_t> offset;
  const field* source = nullptr;
  const std::vector<known_value>* values = nullptr;  // of a field, or the tags of a BER tree
  double confidence = 0;
  const std::vector<std::string>* evidence = nullptr;  // null for a case
};

/// Returns the elements of a body in order. The elements of a nested body follow the element that
/// contains it. `source`, `values` and `evidence` point into `elements`, which must outlive the
/// rows.
[[nodiscard]] std::vector<format_row> rows_of(const body& elements);

/// Returns what a keyword reads: "byte 3", "bytes 2-3", "direction", "word 0", "bits of the length"
/// or "BER tag at depth 1".
[[nodiscard]] std::string describe(const keyword& key);

}  // namespace troupe::formats
