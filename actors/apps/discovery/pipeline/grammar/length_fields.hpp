#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// A number near the start of every scope that gives the scope's size: size = value + bias.
struct length_field {
  std::uint32_t offset = 0;
  std::uint32_t width = 0;
  byte_order order = byte_order::big;
  std::int64_t bias = 0;
  double coverage = 0;      // fraction of the scopes in which it holds
  std::uint32_t sizes = 0;  // number of different sizes that it explains

  friend bool operator==(const length_field&, const length_field&) = default;
};

/// Finds the length fields that hold in at least the fraction `min_coverage` of the scopes and explain
/// at least `min_sizes` different sizes, the best first. There are several where one layer wraps
/// another. A field has only the bytes that are proven: upper bytes that are always zero are left out.
[[nodiscard]] std::vector<length_field> find_length_fields(std::span<const scope> scopes,
                                                           double min_coverage,
                                                           std::uint32_t min_sizes);

/// These are the two steps of `find_length_fields`, so that one search can serve several limits.
/// `min_coverage` must be more than a half, and `min_sizes` at least 2.
[[nodiscard]] std::vector<length_field> length_candidates(std::span<const scope> scopes,
                                                          double min_coverage);
[[nodiscard]] std::vector<length_field> best_lengths(std::vector<length_field> candidates,
                                                     double min_coverage, std::uint32_t min_sizes);

[[nodiscard]] bool overlap(const length_field& left, const length_field& right);

/// Returns the fraction of the scopes whose size the field gives, 0..1.
[[nodiscard]] double measured_ratio(const length_field& field, std::span<const scope> scopes);

}  // namespace troupe::grammar
