#pragma once

#include <cstdint>
#include <span>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// Columns are compared only if there are at least so many different messages. Chosen by hand; no
/// measurement is recorded.
inline constexpr std::uint32_t min_messages_to_compare = 4;

[[nodiscard]] bool too_few_to_compare(std::span<const scope> scopes);

/// Describes the body of messages that are too few to compare. It finds only what a single message
/// can prove, a BER tree or a chain of names, and treats identical messages as a constant.
/// Everything else is opaque, because boundaries would be guesses.
[[nodiscard]] body describe_few(std::span<const scope> scopes, const sample_list& samples);

}  // namespace troupe::grammar
