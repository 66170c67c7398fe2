#pragma once

#include "actors/apps/discovery/pipeline/classifier/opening.hpp"

namespace troupe::classifier {

struct opening_example {
  flow_opening opening;  // has at least one segment
  std::size_t label = 0;
};

/// Extremely randomised trees (Geurts, Ernst and Wehenkel, 2006) on the bytes and the length of the first message
/// of each direction.
struct random_forest {
  static constexpr std::size_t tree_count = 48;

  struct node {
    std::uint32_t children = 0;  // the index of the first of two; 0 for a leaf
    std::int16_t value = 0;      // in a leaf, the label
    std::uint8_t attribute = 0;
    std::uint8_t tests_equality = 0;  // Most bytes are codes, which have no order.
  };

  std::vector<node> nodes;  // The roots come first. A forest without examples has none.

  /// Sets the fraction of the trees that vote for each label.
  void vote(const flow_opening& opening, std::span<float> fractions) const;
  /// Returns whether every path ends in one of so many labels.
  [[nodiscard]] bool is_valid(std::size_t label_count) const;
};

/// What the trees read of a message: its size, whether it is text, its number of zeros, bytes 0 to 31, and for
/// each of the first ten bytes itself and the size less it.
using message_attributes = std::array<std::int16_t, 55>;

[[nodiscard]] message_attributes attributes_of(std::span<const std::uint8_t> bytes,
                                               std::uint32_t wire_bytes);

/// The same examples give the same forest.
[[nodiscard]] random_forest learn_forest(std::span<const opening_example> examples);

}  // namespace troupe::classifier
