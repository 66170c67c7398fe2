#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/findings.hpp>
#include "actors/apps/discovery/pipeline/parser/escapes.hpp"
#include "actors/apps/discovery/pipeline/parser/selection.hpp"

namespace troupe::parser {

/// One parsed message in a compact form, whose memory can be reused for the next message. Paths are
/// built only on demand. The tree points into the format that it was parsed with, which must
/// outlive it.
struct parse_tree {
  static constexpr std::uint32_t none = std::numeric_limits<std::uint32_t>::max();

  /// A part of the path to a leaf: an item of a list, a choice, an element of a BER tree or a line.
  struct path_node {
    std::uint32_t parent = none;
    std::string_view name;
    std::uint32_t index = none;  // `none` if the path shows no index here
  };

  struct leaf {
    std::uint32_t offset = 0;  // bytes from the start of the message
    std::uint32_t size = 0;    // never 0, because an empty field has no leaf
    field_kind kind = field_kind::opaque;
    byte_order order = byte_order::big;
    // The field of the format. Null if the leaf is a part of a BER tree, text or name, or is
    // unparsed.
    const field* source = nullptr;
    std::string_view name;
    std::uint32_t index = none;
    std::uint32_t parent = 0;  // index into `path_nodes`
  };

  /// The bytes of one element of a body. If parsing stopped before the element, `begin` is `none`.
  struct extent {
    std::uint32_t begin = none;
    std::uint32_t end = none;
    std::uint32_t item_count = 0;  // of a list, BER tree or text
  };

  /// One reading of a body. A body is read several times if it is an item of a list. The bytes of
  /// its element i are extents[first_extent + i].
  struct parsed_body {
    const body* elements = nullptr;
    std::uint32_t first_extent = 0;
    std::uint32_t parent = 0;  // index into `path_nodes`
  };

  /// The bytes that all offsets of the tree refer to: the message, or `unescaped->bytes` if the
  /// format has escapes.
  std::span<const std::uint8_t> bytes;
  /// Null without escapes. Copies of the tree share it, so that their `bytes` stay valid.
  std::shared_ptr<const unescaped_message> unescaped;
  selected_type type;
  std::vector<leaf> leaves;  // they cover the message without gaps or overlaps
  std::vector<path_node> path_nodes;
  std::vector<extent> extents;
  std::vector<parsed_body> bodies;
  std::optional<parse_error> error;
  std::vector<std::string> keyword_values;  // a buffer for `select_type`

  void clear();

  /// The path of a leaf, such as "options[2].length".
  [[nodiscard]] std::string path_of(const leaf& parsed_leaf) const;
  [[nodiscard]] std::string path_of(std::uint32_t parent, std::string_view name,
                                    std::uint32_t index = none) const;
};

/// The name of the leaf with the bytes that no element of the format explained.
inline constexpr std::string_view unparsed_name = "unparsed";

}  // namespace troupe::parser
