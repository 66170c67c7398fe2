#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "actors/discovery/pipeline/grammar/column_evidence.hpp"

namespace troupe::grammar {

/// Makes the bytes [offset, offset + width) one field, whatever the network has predicted.
void force_field(std::span<column_prediction> columns, std::uint32_t offset, std::uint32_t width);

/// Returns the offsets at which fields begin, from 0 on, and then the number of columns. The cuts
/// maximise the expected number of right boundaries and of whole fields, less `min_probability` for each cut.
[[nodiscard]] std::vector<std::uint32_t> choose_cuts(std::span<const column_prediction> columns,
                                                     float min_probability);

/// Lowers the probabilities of boundaries where the network finds too many in protocols that it has not seen:
/// between two constant bytes, and in parts with many fields. It raises them in parts with few fields.
/// Each scope must have all columns.
[[nodiscard]] std::vector<column_prediction> with_cautious_boundaries(
    std::span<const column_prediction> columns, std::span<const scope> scopes);

/// Returns the mean of what the columns of one field are predicted to mean.
[[nodiscard]] meaning_prediction meaning_of(std::span<const column_prediction> columns);

}  // namespace troupe::grammar
