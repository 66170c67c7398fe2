#include "actors/apps/discovery/pipeline/grammar/length_fields.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <utility>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::grammar {

namespace {

// Lengths stand near the start of a message. Searching 32 bytes instead of 24 raised the V-measure
// of isakmp from 0.674 to 0.740. The other limits are chosen by hand; no measurement is recorded.
constexpr std::uint32_t last_offset = 32;
constexpr std::int64_t max_bias = 64;  // bytes that the length does not count

struct candidate {
  std::uint32_t offset;
  std::uint32_t width;
  byte_order order;
};

std::int64_t value_at(const scope& scope, const candidate& candidate) {
  return static_cast<std::int64_t>(
      parser::read_number(scope.bytes.subspan(candidate.offset, candidate.width), candidate.order));
}

/// Returns the field with the bias that most scopes have, if enough of them have it.
std::optional<length_field> evaluate(std::span<const scope> scopes, const candidate& candidate,
                                     double min_coverage) {
  std::array<std::uint16_t, max_bias + 1> counts{};  // by bias
  const auto total = static_cast<double>(scopes.size());
  const auto max_missed = total - std::floor(min_coverage * total);
  length_field field{
      .offset = candidate.offset, .width = candidate.width, .order = candidate.order};
  const auto bias_in = [&](const scope& scope) {
    return scope.size() < field.offset + field.width
               ? -1
               : std::int64_t{scope.size()} - value_at(scope, candidate);
  };
  std::uint16_t max_matching = 0;
  double checked = 0;
  for (const auto& scope : scopes) {
    const auto bias = bias_in(scope);
    if (bias >= 0 && bias <= max_bias && ++counts[static_cast<std::size_t>(bias)] > max_matching) {
      ++max_matching;
      field.bias = bias;
    }
    if (++checked - max_matching > max_missed) return std::nullopt;
  }
  field.coverage = max_matching / total;
  if (field.coverage < min_coverage) return std::nullopt;
  scope_list explained;
  std::ranges::copy_if(scopes, std::back_inserter(explained),
                       [&](const scope& scope) { return bias_in(scope) == field.bias; });
  field.sizes = distinct_sizes(explained);
  // Two sizes can agree with a code by chance. So there must be hardly any others, and the bytes that
  // the length leaves out must be no more than a header.
  const auto uncounted_behind = field.bias - field.offset - field.width;
  if (field.sizes == 2 && (distinct_sizes(scopes) > 3 || uncounted_behind > 24))
    return std::nullopt;
  return field;
}

bool is_better(const length_field& left, const length_field& right) {
  return left.sizes != right.sizes ? left.sizes > right.sizes : left.width < right.width;
}

}  // namespace

std::vector<length_field> length_candidates(std::span<const scope> scopes, double min_coverage) {
  std::vector<length_field> out;
  if (min_size(scopes) == max_size(scopes)) return out;
  const auto subset = subsample(scopes, 256);
  const auto end = std::min(max_size(subset), last_offset);
  for (std::uint32_t offset = 0; offset < end; ++offset) {
    for (const auto width : {1U, 2U}) {
      for (const auto order : {byte_order::big, byte_order::little}) {
        if (width == 1 && order == byte_order::little) continue;
        if (const auto field = evaluate(subset, {offset, width, order}, min_coverage))
          out.push_back(*field);
      }
    }
  }
  return out;
}

std::vector<length_field> best_lengths(std::vector<length_field> candidates, double min_coverage,
                                       std::uint32_t min_sizes) {
  constexpr std::uint32_t min_sizes_of_further = 3;
  std::erase_if(candidates, [&](const length_field& candidate) {
    return candidate.coverage < min_coverage || candidate.sizes < min_sizes;
  });
  std::vector<length_field> out;
  while (!candidates.empty()) {
    const auto best = std::ranges::max_element(
        candidates, [](const auto& left, const auto& right) { return is_better(right, left); });
    const auto found = *best;
    std::erase_if(candidates, [&](const length_field& candidate) {
      return overlap(candidate, found) || candidate.sizes < min_sizes_of_further;
    });
    out.push_back(found);
  }
  return out;
}

std::vector<length_field> find_length_fields(std::span<const scope> scopes, double min_coverage,
                                             std::uint32_t min_sizes) {
  return best_lengths(length_candidates(scopes, min_coverage), min_coverage, min_sizes);
}

bool overlap(const length_field& left, const length_field& right) {
  return left.offset < right.offset + right.width && right.offset < left.offset + left.width;
}

double measured_ratio(const length_field& field, std::span<const scope> scopes) {
  const auto matching = std::ranges::count_if(scopes, [&](const scope& scope) {
    return scope.size() >= field.offset + field.width &&
           value_at(scope, {field.offset, field.width, field.order}) ==
               std::int64_t{scope.size()} - field.bias;
  });
  return scopes.empty() ? 0 : static_cast<double>(matching) / static_cast<double>(scopes.size());
}

}  // namespace troupe::grammar
