#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

struct ber_shape {
  std::uint32_t begin = 0;  // offset in the scopes; the tree fills them from here to their end
  double coverage = 0;      // fraction of the checked scopes that parse, 0..1
};

/// Finds a BER tree (ASN.1, X.690) that begins at one of the first 16 offsets and fills at least
/// 95 % of the scopes to their end. It must parse strictly and have at least three elements, the
/// outermost of which is constructed.
[[nodiscard]] std::optional<ber_shape> find_ber_tree(std::span<const scope> scopes);

/// Describes the tree that fills the scopes from `begin` on: its tags, the number of messages that
/// have each, and the chance of a new tag.
[[nodiscard]] ber_tree describe_ber_tree(std::span<const scope> scopes, const sample_list& samples,
                                         std::uint32_t begin);

/// Returns the number of elements of the BER tree that fills `bytes`, or 0 if `bytes` is no tree.
[[nodiscard]] std::uint32_t count_ber_elements(bytes_view bytes);

/// Returns whether an element of the tree in `bytes` begins at `offset`.
[[nodiscard]] bool is_ber_tag(bytes_view bytes, std::size_t offset);

}  // namespace troupe::grammar
