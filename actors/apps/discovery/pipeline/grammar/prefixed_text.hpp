#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// How a protocol writes the length that stands before a string.
struct text_prefix {
  std::uint32_t width = 1;
  byte_order order = byte_order::big;

  friend bool operator==(const text_prefix&, const text_prefix&) = default;
};

/// Learns how the protocol writes the lengths of its strings, from all runs of text with their
/// exact length before them. A random byte equals the length of the run behind it once in 256
/// times. So the result is `nullopt` if fewer than a tenth of the runs, or fewer than eight, have a
/// length.
[[nodiscard]] std::optional<text_prefix> learn_text_prefix(std::span<const scope> scopes);

/// Returns the first offset, at most `last_offset`, at which nearly all scopes have a string with
/// its length before it. At least half of the scopes must have one that is not empty, and the
/// longest must have at least three bytes.
[[nodiscard]] std::optional<std::uint32_t> find_prefixed_text(std::span<const scope> scopes,
                                                              const text_prefix& prefix,
                                                              std::uint32_t last_offset);

/// Returns the size of the string whose length stands at `offset`, or `nullopt` if it is no text or
/// exceeds the scope.
[[nodiscard]] std::optional<std::uint32_t> prefixed_text_size(const scope& scope,
                                                              const text_prefix& prefix,
                                                              std::uint32_t offset);

/// Returns the first offset at which all scopes have a string that ends with a zero. The strings have
/// several sizes and four characters on average, and are not filled up with more zeros.
[[nodiscard]] std::optional<std::uint32_t> find_terminated_text(std::span<const scope> scopes);

}  // namespace troupe::grammar
