#include "actors/trees/leaf_table.hpp"

#include <cstring>

namespace troupe::trees {
namespace {

constexpr std::size_t max_table_bytes = std::size_t{32} << 20U;
constexpr std::size_t max_tabled_nodes = 511;

std::size_t rounded_up(std::size_t number, std::size_t unit) {
  return (number + unit - 1) / unit * unit;
}

// Unlike std::lower_bound, it has no branch that depends on the number.
std::size_t interval_of(std::span<const double> edges, double number) {
  std::size_t first = 0;
  for (std::size_t size = edges.size(); size > 1; size -= size / 2)
    first += static_cast<std::size_t>(edges[first + size / 2 - 1] < number) * (size / 2);
  return std::isnan(number) ? edges.size() : first;
}

}  // namespace

std::optional<leaf_table> leaf_table::of(std::span<const tree> trees) {
  leaf_table out;
  splits_by_feature splits;
  for (const tree& each : trees) {
    if (each.nodes.size() > max_tabled_nodes) return std::nullopt;
    out.trees_.push_back({out.values_.size() / word_bits, each.output});
    out.number_leaves(each, each.nodes.front(), splits);
    out.values_.resize(rounded_up(out.values_.size(), word_bits));
    if (out.values_.size() > max_words * word_bits) return std::nullopt;
  }
  out.mask_words_ = rounded_up(out.values_.size() / word_bits, chunk_words);
  std::size_t masks = 0;
  for (const auto& [feature, tests] : splits) {
    std::vector<double> edges{HUGE_VAL};
    for (const split_bits& bits : tests)
      edges.insert(edges.end(), bits.split->edges.begin(), bits.split->edges.end());
    std::ranges::sort(edges);
    edges.erase(std::unique(edges.begin(), edges.end()), edges.end());
    out.columns_.push_back({feature, edges, masks});
    masks += edges.size() + 1;
  }
  if (splits.size() > max_columns || masks * out.mask_words_ * sizeof(word) > max_table_bytes)
    return std::nullopt;
  out.masks_.assign(masks * out.mask_words_, ~word{0});
  for (const column& each : out.columns_) {
    for (const split_bits& bits : splits[each.feature]) out.rule_out(each, bits);
  }
  return out;
}

void leaf_table::number_leaves(const tree& source, const node& top, splits_by_feature& splits) {
  if (top.is_leaf()) return values_.push_back(top.value);
  const std::size_t begin = values_.size();
  number_leaves(source, source.nodes[top.left], splits);
  splits[top.feature].push_back({&top, begin, values_.size()});
  number_leaves(source, source.nodes[top.right], splits);
}

void leaf_table::rule_out(const column& feature, const split_bits& bits) {
  for (std::size_t bit = bits.begin; bit < bits.end;) {
    const std::size_t index = bit / word_bits;
    word leaves = 0;
    for (; bit < bits.end && bit / word_bits == index; ++bit) leaves |= word{1} << bit % word_bits;
    for (std::size_t edge = 0; edge <= feature.edges.size(); ++edge) {
      if (!bits.split->goes_left(edge < feature.edges.size() ? feature.edges[edge] : std::nan("")))
        masks_[(feature.first_mask + edge) * mask_words_ + index] &= ~leaves;
    }
  }
}

void leaf_table::find_remaining(std::span<const double> row, std::span<word> remaining) const {
  using lanes = word __attribute__((vector_size(16)));
  constexpr std::size_t lane_words = sizeof(lanes) / sizeof(word);
  std::array<const word*, max_columns> masks;
  std::ranges::transform(columns_, masks.begin(), [&](const column& each) {
    return &masks_[(each.first_mask + interval_of(each.edges, row[each.feature])) * mask_words_];
  });
  for (std::size_t offset = 0; offset < mask_words_; offset += chunk_words) {
    std::array<lanes, chunk_words / lane_words> chunk;
    chunk.fill(~lanes{});
    for (const word* mask : std::span(masks).first(columns_.size())) {
#pragma GCC unroll 8
      for (std::size_t part = 0; part < chunk_words / lane_words; ++part) {
        lanes bits;
        std::memcpy(&bits, mask + offset + part * lane_words, sizeof(bits));
        chunk[part] &= bits;
      }
    }
    std::memcpy(&remaining[offset], chunk.data(), sizeof(chunk));
  }
}

}  // namespace troupe::trees
