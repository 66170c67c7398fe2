#include "actors/apps/discovery/pipeline/grammar_training/boundary_scores.hpp"

#include <algorithm>
#include <cmath>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::grammar {

namespace {

using offsets = std::vector<std::uint32_t>;  // ascending

struct tally {
  double correct = 0;
  double wrong = 0;
  double missed = 0;
  double free_offsets = 0;  // offsets without a true boundary
  double fms = 0;
  double scored_messages = 0;  // messages with a true boundary
  double perfect = 0;
  double fields = 0;
};

double squared(double value) { return value * value; }

/// Returns the distance from `boundary` to the nearest offset of `found` within [from, to].
std::optional<std::uint32_t> nearest_distance(const offsets& found, std::uint32_t boundary,
                                              std::uint32_t from, std::uint32_t to) {
  std::optional<std::uint32_t> nearest;
  for (auto candidate = std::ranges::lower_bound(found, from);
       candidate != found.end() && *candidate <= to; ++candidate) {
    const auto distance = *candidate < boundary ? boundary - *candidate : *candidate - boundary;
    nearest = std::min(nearest.value_or(distance), distance);
  }
  return nearest;
}

/// Returns the Format Match Score of one message with true boundaries R and inferred boundaries I:
///
///   exp(-((|R| - |I|) / |R|)^2) / |R| * sum over r in R of exp(-(d_r / 2)^2)
///
/// d_r is the distance from r to the nearest inferred boundary, which must lie within half the way
/// to r's true neighbours.
double match_score(const offsets& truth, const offsets& found, std::uint32_t size) {
  const auto true_count = static_cast<double>(truth.size());
  double sum = 0;
  for (std::size_t i = 0; i < truth.size(); ++i) {
    const auto boundary = truth[i];
    const auto left = i > 0 ? truth[i - 1] : 0;
    const auto right = i + 1 < truth.size() ? truth[i + 1] : size;
    const auto from = boundary - left > 1 ? left + (boundary - left) / 2 : boundary;
    const auto to = right - boundary > 1 ? boundary - 1 + (right - boundary) / 2 : boundary;
    if (const auto nearest = nearest_distance(found, boundary, from, to))
      sum += std::exp(-squared(*nearest / 2.0));
  }
  return std::exp(-squared((true_count - static_cast<double>(found.size())) / true_count)) * sum /
         true_count;
}

void score_message(tally& tally, std::span<const labelled_field> fields, const offsets& found,
                   std::uint32_t size) {
  offsets truth;
  for (const auto& field : fields) {
    if (field.offset > 0) truth.push_back(field.offset);
    if (field.type == "gap") continue;
    const auto end = field.offset + field.size;
    const auto is_edge = [&](std::uint32_t offset) {
      return offset == 0 || offset == size || std::ranges::binary_search(found, offset);
    };
    const auto inside = std::ranges::upper_bound(found, field.offset);
    const bool cut = inside != found.end() && *inside < end;
    tally.fields += 1;
    tally.perfect += is_edge(field.offset) && is_edge(end) && !cut ? 1 : 0;
  }
  double correct = 0;
  for (const auto boundary : found) correct += std::ranges::binary_search(truth, boundary) ? 1 : 0;
  tally.correct += correct;
  tally.wrong += static_cast<double>(found.size()) - correct;
  tally.missed += static_cast<double>(truth.size()) - correct;
  tally.free_offsets += static_cast<double>(size - 1 - truth.size());
  if (truth.empty()) return;
  tally.fms += match_score(truth, found, size);
  tally.scored_messages += 1;
}

double ratio(double part, double whole) { return whole > 0 ? part / whole : 0; }

}  // namespace

partition true_types(const labelled_protocol& truth, std::span<const std::uint32_t> messages) {
  constexpr std::size_t max_types = 4096;
  std::map<std::string_view, std::uint32_t> numbers;
  std::vector<std::uint32_t> values;
  for (const auto index : messages)
    values.push_back(
        numbers.try_emplace(truth.types[index], std::min(numbers.size(), max_types)).first->second);
  return partition(std::move(values));
}

double v_measure(const partition& truth, const partition& found) {
  const auto sum = truth.entropy() + found.entropy();
  return sum > 0 ? 2 * (sum - intersect(truth, found).entropy()) / sum : 1;
}

boundary_scores score_boundaries(const format& found, const labelled_protocol& truth) {
  const parser::message_parser executable(found);
  tally all;
  std::vector<std::uint32_t> indices;
  std::vector<std::uint32_t> found_types;
  for (std::size_t i = 0; i < truth.traffic.messages.size(); ++i) {
    const auto& message = truth.traffic.messages[i];
    offsets boundaries;
    const auto parsed = executable.parse(truth.traffic.payload(message), message.dir);
    indices.push_back(static_cast<std::uint32_t>(i));
    found_types.push_back(parsed.type);
    for (const auto& leaf : parsed.fields) {
      if (leaf.offset > 0 && leaf.offset < message.size) boundaries.push_back(leaf.offset);
    }
    std::ranges::sort(boundaries);
    boundaries.erase(std::unique(boundaries.begin(), boundaries.end()), boundaries.end());
    score_message(all, truth.fields[i], boundaries, message.size);
  }
  return {.f1 = ratio(2 * all.correct, 2 * all.correct + all.wrong + all.missed),
          .false_rate = ratio(all.wrong, all.free_offsets),
          .fms = ratio(all.fms, all.scored_messages),
          .perfection = ratio(all.perfect, all.fields),
          .v_measure = v_measure(true_types(truth, indices), partition(std::move(found_types)))};
}

}  // namespace troupe::grammar
