#include "actors/discovery/pipeline/grammar/cuts.hpp"

#include <algorithm>

namespace troupe::grammar {

void force_field(std::span<column_prediction> columns, std::uint32_t offset, std::uint32_t width) {
  constexpr float certain = 100;  // outweighs all probabilities nearby
  for (auto index = offset; index <= offset + width && index < columns.size(); ++index)
    columns[index].boundary = index == offset || index == offset + width ? certain : -certain;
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
  std::vector<std::uint32_t> cuts{size};
  while (cuts.back() > 0) cuts.push_back(previous[cuts.back()]);
  std::ranges::reverse(cuts);
  return cuts;
}

std::vector<column_prediction> with_cautious_boundaries(std::span<const column_prediction> columns,
                                                        std::span<const scope> scopes) {
  // These values were chosen as docs/format-inference.md says.
  constexpr float usual_density = 0.35F;  // boundaries per column
  constexpr float prior_columns = 4;
  constexpr float density_weight = 0.4F;
  constexpr float constant_penalty = 0.12F;
  const auto is_constant = [&](std::size_t offset) {
    return scopes.size() > 1 && std::ranges::all_of(scopes, [&](const scope& scope) {
             return scope.bytes[offset] == scopes.front().bytes[offset];
           });
  };
  float boundaries = prior_columns * usual_density;
  for (std::size_t offset = 1; offset < columns.size(); ++offset)
    boundaries += std::clamp(columns[offset].boundary, 0.0F, 1.0F);
  const auto density = boundaries / (prior_columns + static_cast<float>(columns.size()) - 1);
  std::vector<column_prediction> cautious(columns.begin(), columns.end());
  for (std::size_t offset = 1; offset < columns.size(); ++offset)
    cautious[offset].boundary -=
        density_weight * (density - usual_density) +
        constant_penalty * indicator(is_constant(offset - 1) && is_constant(offset));
  return cautious;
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
