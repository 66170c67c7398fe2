#include "actors/discovery/pipeline/grammar/length_fields.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>
#include <vector>

#include "actors/discovery/pipeline/parser/numbers.hpp"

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

std::optional<length_field> evaluate(std::span<const scope> scopes, const candidate& candidate,
                                     double min_coverage, std::uint32_t min_sizes) {
  // The list stays short, because a candidate is dropped as soon as too many scopes disagree.
  std::vector<std::pair<std::int64_t, std::uint32_t>> biases;
  const auto total = static_cast<double>(scopes.size());
  const auto max_missed = total - std::floor(min_coverage * total);
  std::uint32_t max_matching = 0;
  double checked = 0;
  for (const auto& scope : scopes) {
    ++checked;
    if (scope.size() >= candidate.offset + candidate.width) {
      const auto bias = std::int64_t{scope.size()} - value_at(scope, candidate);
      const auto known = std::ranges::find(biases, bias, [](const auto& b) { return b.first; });
      max_matching = std::max(max_matching, known == biases.end() ? 1U : ++known->second);
      if (known == biases.end()) biases.emplace_back(bias, 1U);
    }
    if (checked - max_matching > max_missed) return std::nullopt;
  }
  if (biases.empty()) return std::nullopt;
  std::ranges::sort(biases);  // so that the smallest of equally frequent ones is taken
  const auto best =
      std::max_element(biases.begin(), biases.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  const double ratio = static_cast<double>(best->second) / static_cast<double>(scopes.size());
  if (ratio < min_coverage || best->first < 0 || best->first > max_bias) return std::nullopt;
  std::set<std::uint32_t> explained;
  for (const auto& scope : scopes) {
    if (scope.size() < candidate.offset + candidate.width) continue;
    if (std::int64_t{scope.size()} - value_at(scope, candidate) == best->first)
      explained.insert(scope.size());
  }
  if (explained.size() < min_sizes) return std::nullopt;
  // Two sizes can agree with a code by chance. So there must be hardly any others, and the bytes that
  // the length leaves out must be no more than a header.
  const auto uncounted_behind = best->first - candidate.offset - candidate.width;
  if (explained.size() == 2 && (distinct_sizes(scopes) > 3 || uncounted_behind > 24))
    return std::nullopt;
  return length_field{.offset = candidate.offset,
                      .width = candidate.width,
                      .order = candidate.order,
                      .bias = best->first,
                      .coverage = ratio,
                      .sizes = static_cast<std::uint32_t>(explained.size())};
}

bool is_better(const length_field& left, const length_field& right) {
  return left.sizes != right.sizes ? left.sizes > right.sizes : left.width < right.width;
}

std::vector<length_field> evaluate_all(std::span<const scope> scopes, double min_coverage,
                                       std::uint32_t min_sizes) {
  std::vector<length_field> out;
  const auto end = std::min(max_size(scopes), last_offset);
  for (std::uint32_t offset = 0; offset < end; ++offset) {
    for (const auto width : {1U, 2U}) {
      for (const auto order : {byte_order::big, byte_order::little}) {
        if (width == 1 && order == byte_order::little) continue;
        const auto field = evaluate(scopes, {offset, width, order}, min_coverage, min_sizes);
        if (field) out.push_back(*field);
      }
    }
  }
  return out;
}

}  // namespace

std::vector<length_field> find_length_fields(std::span<const scope> scopes, double min_coverage,
                                             std::uint32_t min_sizes) {
  constexpr std::uint32_t min_sizes_of_further = 3;
  std::vector<length_field> out;
  if (distinct_sizes(scopes) < min_sizes) return out;
  const auto subset = subsample(scopes, 256);
  auto candidates = evaluate_all(subset, min_coverage, min_sizes);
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
