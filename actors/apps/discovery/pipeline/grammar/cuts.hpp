#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/column_evidence.hpp"

namespace troupe::grammar {

/// Makes the bytes [offset, offset + width) one field, whatever the network has predicted.
void force_field(std::span<column_prediction> columns, std::uint32_t offset, std::uint32_t width);

/// Raises `boundary` at the edges of IPv6 addresses and lowers it inside them, by the fraction of the
/// scopes that have one there. Their runs of zeros would otherwise look like several numbers.
void favour_ipv6_addresses(std::span<column_prediction> columns, std::span<const scope> scopes);

/// Returns the offsets at which fields begin, from 0 on, and then the number of columns. The cuts
/// maximise the expected number of right boundaries and of whole fields, less `min_probability` for each cut.
[[nodiscard]] std::vector<std::uint32_t> choose_cuts(std::span<const column_prediction> columns,
                                                     float min_probability);

/// Returns the mean of what the columns of one field are predicted to mean.
[[nodiscard]] meaning_prediction meaning_of(std::span<const column_prediction> columns);

}  // namespace troupe::grammar
