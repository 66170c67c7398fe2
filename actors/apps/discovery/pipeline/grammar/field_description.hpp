#pragma once

#include <cstdint>
#include <span>

#include <troupe/discovery/format.hpp>
#include "actors/apps/discovery/pipeline/grammar/column_evidence.hpp"

namespace troupe::grammar {

/// Describes the field of `width` bytes at `offset` of every scope: its kind, its values and their
/// range. Every scope must reach the end of the field. The prediction decides where the values
/// allow several kinds; a kind that they contradict is never taken.
[[nodiscard]] field describe_field(std::span<const scope> scopes, const sample_list& samples,
                                   std::uint32_t offset, std::uint32_t width,
                                   const meaning_prediction& predicted);

/// Does the same without a prediction.
[[nodiscard]] field describe_field(std::span<const scope> scopes, const sample_list& samples,
                                   std::uint32_t offset, std::uint32_t width, byte_order order);

/// Makes a described field a length or a count, and removes what only other kinds have.
void set_measuring(field& described, field_kind kind);

/// Returns the range of the quantities in a field, "-3.5 to 21", or "" if one of them cannot be read.
[[nodiscard]] std::string quantity_range(const field& described, std::span<const scope> values);

/// Describes a field that takes the rest of the scope.
[[nodiscard]] field describe_rest(std::span<const scope> scopes);

}  // namespace troupe::grammar
