#pragma once

#include "actors/apps/discovery/pipeline/encodings/layout.hpp"

namespace troupe::encodings {

/// Returns up to 48 different messages, at even distances. Of long ones it returns fewer.
[[nodiscard]] std::vector<byte_span> sample_of(std::span<const byte_span> messages);

/// Tries each encoding behind each header and before each trailer. Returns the one with the most evidence, if
/// that is more than so many trials give by chance.
[[nodiscard]] std::optional<layout> find_layout(std::span<const byte_span> sample);

/// Returns the best of some layouts that related messages have proven, if one explains 9 of 10 of these too.
/// The first is preferred unless another is clearly better.
[[nodiscard]] std::optional<layout> choose_layout(std::span<const layout> proven,
                                                  std::span<const byte_span> sample);

/// Finds Protocol Buffers, CBOR or MessagePack that begin at or before `max_begin` and fill every message to its end.
/// No message may fail and no trailer is tried, so the evidence need not pay for the header.
[[nodiscard]] std::optional<layout> find_binary_rest(std::span<const byte_span> sample,
                                                     std::uint32_t max_begin);

}  // namespace troupe::encodings
