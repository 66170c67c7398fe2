#pragma once

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

#include "actors/apps/discovery/pipeline/encodings/layout.hpp"
#include "actors/apps/discovery/pipeline/encodings/value_tree.hpp"

namespace troupe::encodings {

/// Messages that have their values in one self-describing encoding (docs/guides/encodings.md).
struct encoded_type {
  /// Indices into `format::types`. There are several if inference has divided the messages by their size, or by
  /// bytes of the encoding.
  std::vector<std::uint32_t> types = {};
  std::string name = {};  // "type_35" or "type_1, type_2"; empty for several that are all types
  layout where = {};
  double evidence_bits = 0;  // of these messages alone; see `weigh`
  std::size_t message_count = 0;
  std::vector<std::uint32_t> decoded = {};  // indices in the traffic group
  value_tree tree = {};
  protobuf_schema schema = {};

  /// Whether 9 of 10 messages decode. The inferred fields in the encoded bytes then mean nothing.
  [[nodiscard]] bool explains_type() const { return decoded.size() * 10 >= message_count * 9; }
};

/// Returns the types that have an encoding, the most frequent first. The format says which type a message has,
/// and is not changed. A type with too little evidence of its own gets the layout of others if that fits it.
[[nodiscard]] std::vector<encoded_type> find_encoded_types(const traffic_group& group,
                                                           const format& inferred);

/// Counts the messages of a group that are in none of its trees.
[[nodiscard]] std::size_t count_undecoded(const traffic_group& group,
                                          std::span<const encoded_type> types);

}  // namespace troupe::encodings
