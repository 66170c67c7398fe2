#include "actors/apps/discovery/pipeline/grammar/cuts.hpp"

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/field_evidence.hpp"

namespace troupe::grammar {

void force_field(std::span<column_prediction> columns, std::uint32_t offset, std::uint32_t width) {
  constexpr float certain = 100;  // outweighs all probabilities nearby
  for (auto index = offset; index <= offset + width && index < columns.size(); ++index)
    columns[index].boundary = index == offset || index == offset + width ? certain : -certain;
}

void favour_ipv6_addresses(std::span<column_prediction> columns, std::span<const scope> scopes) {
  constexpr std::size_t max_voters = 8;  // bounds the time
  const auto subset = subsample(scopes, max_voters);
  const auto vote = fraction(1, subset.size());
  for (const auto& scope : subset) {
    for (std::size_t offset = 0; offset + ipv6_bytes <= columns.size(); ++offset) {
      if (!begins_with_ipv6(scope.bytes.subspan(offset))) continue;
      const auto end = offset + ipv6_bytes;
      columns[offset].boundary += vote;
      for (auto& inner : columns.subspan(offset + 1, ipv6_bytes - 1)) inner.boundary -= vote;
      if (end < columns.size()) columns[end].boundary += vote;
    }
  }
}

std::vector<std::uint32_t> choose_cuts(std::span<const column_prediction> columns,
                                       float min_probability) {
  constexpr float whole_field_weight = 0.3F;
  const auto size = static_cast<std::uint32_t>(columns.size());
  // The best score of the cuts up to one at each offset, and the cut before that one.
  std::vector<float> scores(size + 1);
  std::vector<std::uint32_t> previous(size + 1);
  std::uint32_t best_earlier = 0;
  for (std::uint32_t end = 1; end <= size; ++end) {
    previous[end] = best_earlier;
    scores[end] = scores[best_earlier];
    for (std::size_t i = 0; i < usual_widths.size() && usual_widths[i] <= end; ++i) {
      const auto begin = end - usual_widths[i];
      const auto score = scores[begin] + whole_field_weight * columns[begin].width[i];
      if (score <= scores[end]) continue;
      scores[end] = score;
      previous[end] = begin;
    }
    if (end < size) scores[end] += columns[end].boundary - min_probability;
    if (scores[end] > scores[best_earlier]) best_earlier = end;
  }
  std::vector<std::uint32_t> cuts;
  cuts.reserve(size + 1);
  cuts.push_back(size);
  while (cuts.back() > 0) cuts.push_back(previous[cuts.back()]);
  std::ranges::reverse(cuts);
  return cuts;
}

meaning_prediction meaning_of(std::span<const column_prediction> columns) {
  using meaning = meaning_prediction;
  meaning mean;
  for (const auto member :
       {&meaning::little_endian, &meaning::text, &meaning::real, &meaning::timestamp,
        &meaning::sequence, &meaning::id, &meaning::flags, &meaning::enumeration})
    for (const auto& column : columns)
      mean.*member += fraction(column.meaning.*member, columns.size());
  return mean;
}

}  // namespace troupe::grammar
