#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Returns the fraction of the samples that are text, 0..1.
[[nodiscard]] double text_ratio(const sample_list& samples);

/// Decides how text messages are cut, from all lines together: into `name: value` if most lines
/// have that form, into tokens if most have many delimiters, as whole lines if most are single
/// words, and otherwise behind the first word. If few messages have further lines behind such a
/// first word, these are prose and stay in one piece.
[[nodiscard]] text_lines shape_of_text(std::span<const scope> scopes);

/// The start of messages that are a token in brackets and then prose, such as log messages.
struct framed_text {
  std::uint8_t closing = 0;           // the bracket that ends the token
  std::uint32_t max_token_bytes = 0;  // bytes of the longest token with its brackets
};

/// Finds such a token if nearly all messages begin with one and are followed by prose: the
/// delimiters behind the next word agree in at most four of ten pairs of messages, so no more
/// fields can be told apart.
[[nodiscard]] std::optional<framed_text> find_bracketed_token(std::span<const scope> scopes);

[[nodiscard]] body describe_framed(const framed_text& frame, std::span<const scope> scopes);

}  // namespace troupe::grammar
