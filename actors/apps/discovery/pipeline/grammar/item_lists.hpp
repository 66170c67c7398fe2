#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// The layout of a list whose items have their own lengths: type | length | value | padding.
struct item_list {
  std::uint32_t begin = 0;       // offset of the list in every scope
  std::uint32_t type_width = 1;  // bytes; 0 if items have a length but no type
  std::uint32_t length_width = 1;
  byte_order order = byte_order::big;
  bool length_includes_header = false;  // whether the length includes type and length
  std::uint32_t align = 1;              // items are padded to a multiple of this
  bool has_marks = false;  // a single byte 0 is padding, 255 ends the list (as in DHCP)
  double score = 0;
  double coverage = 0;    // fraction of the scopes that the list fills to their end
  double mean_items = 0;  // per scope

  [[nodiscard]] std::uint32_t header_size() const noexcept { return type_width + length_width; }
};

/// The offsets of one item in its scope. `end` lies behind the padding.
struct item_extent {
  std::uint32_t begin = 0;
  std::uint32_t value_begin = 0;
  std::uint32_t value_end = 0;
  std::uint32_t end = 0;
};

/// The items of many scopes. `headers[i]` and `values[i]` belong to the same item.
struct collected_items {
  scope_list headers;  // type and length
  scope_list values;
};

/// Returns the item at `offset`, or `nullopt` if none fits there.
[[nodiscard]] std::optional<item_extent> read_item(const item_list& shape, bytes_view bytes,
                                                   std::uint32_t offset);

/// Returns the items from `shape.begin` on, without padding and end marks, or `nullopt` if they do
/// not end with `bytes` or an end mark.
[[nodiscard]] std::optional<std::vector<item_extent>> read_items(const item_list& shape,
                                                                 bytes_view bytes);

/// Finds the list that fits best. Items must fill nearly all scopes to their end, several in each,
/// most of them not empty and with types that repeat, and few other offsets may do the same by
/// chance. `quick` tries only big-endian lengths and unpadded items, in half as many scopes.
[[nodiscard]] std::optional<item_list> find_item_list(std::span<const scope> scopes,
                                                      bool quick = false);

/// Returns whether a list found in other scopes also fills all these, with at least 1.5 items in
/// each on average.
[[nodiscard]] bool fits_known_list(const item_list& shape, std::span<const scope> scopes);

/// Returns whether the items have the same layout, wherever their lists begin.
[[nodiscard]] bool same_shape(const item_list& left, const item_list& right);

/// Returns whether items of a shape that the protocol has elsewhere fill all these scopes from
/// `shape.begin` on. Lengths of two bytes or more rarely fit by chance, so one item per scope is
/// enough. If lengths have one byte, or other bytes stand before the list, it takes two.
[[nodiscard]] bool fits_known_shape(const item_list& shape, std::span<const scope> scopes);

}  // namespace troupe::grammar
