#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// A chain of printable labels, see `name_chain` in runtime/include/troupe/discovery/format.hpp. A pointer alone is a chain
/// without labels.
struct chain {
  std::uint32_t size = 0;  // bytes
  std::uint32_t labels = 0;
};

/// Returns the chain at the start of `bytes`; its size is 0 if there is none.
[[nodiscard]] chain read_chain(bytes_view bytes);

/// Returns the first offset below `last_offset` at which nearly all scopes have a chain and most
/// chains have at least two labels.
[[nodiscard]] std::optional<std::uint32_t> find_chain(std::span<const scope> scopes,
                                                      std::uint32_t last_offset);

}  // namespace troupe::grammar
