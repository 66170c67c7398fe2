#pragma once

#include <array>
#include <bit>
#include <optional>

#include "actors/trees/tree.hpp"

namespace troupe::trees {

/// Finds the leaves of all trees without walking them. Each leaf is a bit. A split that a row passes to
/// the right rules out the leaves on its left, and the first leaf that remains is the row's (QuickScorer,
/// Lucchese and others, SIGIR 2015). Here the bits that remain are stored for each interval of each
/// feature, so a row costs one search and one AND of bits for each feature.
class leaf_table {
 public:
  /// The trees must be checked. Returns `nullopt` if walking them is cheaper, or if the table would
  /// need more than 32 MiB.
  [[nodiscard]] static std::optional<leaf_table> of(std::span<const tree> trees);

  /// Calls `add(output, value)` for each tree, in their order.
  template <class Add>
  void for_each_value(std::span<const double> row, const Add& add) const {
    std::array<word, max_words> remaining;
    find_remaining(row, remaining);
    for (const tree_bits& each : trees_) {
      std::size_t index = each.first_word;
      while (remaining[index] == 0) ++index;
      const auto bit = static_cast<std::size_t>(std::countr_zero(remaining[index]));
      add(each.output, values_[index * word_bits + bit]);
    }
  }

  [[nodiscard]] std::size_t memory_bytes() const { return std::span(masks_).size_bytes(); }

 private:
  using word = std::uint32_t;
  static constexpr std::size_t word_bits = 32;
  static constexpr std::size_t max_words = 4'096;
  static constexpr std::size_t max_columns = 512;
  static constexpr std::size_t chunk_words = 32;  // They fit into the vector registers.

  struct tree_bits {
    std::size_t first_word = 0;
    std::size_t output = 0;
  };
  struct column {
    std::uint32_t feature = 0;
    std::vector<double> edges = {};  // The last is infinite.
    std::size_t first_mask = 0;      // There is one for each edge, and then one for NaN.
  };
  /// A split, and the range of the bits of the leaves on its left.
  struct split_bits {
    const node* split = nullptr;
    std::size_t begin = 0;
    std::size_t end = 0;
  };
  using splits_by_feature = std::map<std::uint32_t, std::vector<split_bits>>;

  void number_leaves(const tree& source, const node& top, splits_by_feature& splits);
  void rule_out(const column& feature, const split_bits& bits);
  void find_remaining(std::span<const double> row, std::span<word> remaining) const;

  std::vector<tree_bits> trees_;
  std::vector<column> columns_;
  std::vector<double> values_;  // by bit
  std::vector<word> masks_;
  std::size_t mask_words_ = 0;
};

}  // namespace troupe::trees
