#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <span>

#include <troupe/support/mix.hpp>

#include "actors/modules/anomalies/state_archive.hpp"

namespace troupe::anomalies {

/// The mean length of a path in a tree of `size` points that is grown to its end.
[[nodiscard]] inline double mean_path_length(std::size_t size) {
  if (size <= 2) return size == 2 ? 1 : 0;
  const auto others = static_cast<double>(size - 1);
  return 2 * (std::log(others) + 0.5772156649) - 2 * others / (others + 1);
}

/// A tree of an isolation forest (Liu, Ting and Zhou, ICDM 2008). It divides a sample at random, and an
/// outlier is alone after few divisions. Node n has the children 2n and 2n + 1; the root is 1.
template <std::size_t Depth, class Feature = std::uint8_t>
class isolation_tree {
 public:
  /// `value_of(row, feature)` returns a coordinate of a row of the sample, which is reordered.
  template <class ValueOf>
  void grow(std::span<std::uint32_t> sample, std::size_t features, std::uint64_t seed,
            const ValueOf& value_of) {
    std::array<std::span<std::uint32_t>, 2 * leaf_count> rows{};
    rows[1] = sample;
    for (std::size_t node = 1; node < leaf_count; ++node) {
      const std::size_t left = divide(node, rows[node], features, mix(seed, node), value_of);
      rows[2 * node] = rows[node].first(left);
      rows[2 * node + 1] = rows[node].subspan(left);
    }
    for (std::size_t leaf = leaf_count; leaf < 2 * leaf_count; ++leaf) {
      if (rows[leaf].empty()) continue;  // No path ends here.
      double length = mean_path_length(rows[leaf].size());
      for (std::size_t node = leaf / 2; node > 0; node /= 2) length += cuts_[node] < no_cut ? 1 : 0;
      lengths_[leaf - leaf_count] = static_cast<std::uint8_t>(std::lround(length * length_units));
    }
  }

  [[nodiscard]] double path_length(std::span<const float> point) const {
    std::size_t node = 1;
    for (std::size_t level = 0; level < Depth; ++level)
      node = 2 * node + (point[features_[node]] > cuts_[node] ? 1 : 0);
    return lengths_[node - leaf_count] / length_units;
  }

  [[nodiscard]] std::size_t max_feature() const { return std::ranges::max(features_); }
  void transfer(state_archive& archive) { archive(cuts_, features_, lengths_); }

 private:
  static constexpr std::size_t leaf_count = std::size_t{1} << Depth;
  static constexpr double length_units = 12;  // A byte holds the longest path of 256 rows, 18.3.
  static constexpr float no_cut =
      3e38F;  // Every point goes to the left, so a walk has no branches.

  /// Returns how many rows go to the left.
  template <class ValueOf>
  std::size_t divide(std::size_t node, std::span<std::uint32_t> rows, std::size_t features,
                     std::uint64_t random, const ValueOf& value_of) {
    cuts_[node] = no_cut;
    if (rows.size() < 2) return rows.size();
    const auto feature = static_cast<Feature>((random >> 32U) % features);
    const auto coordinate = [&](std::uint32_t row) -> float { return value_of(row, feature); };
    const auto [first, last] = std::ranges::minmax(rows, {}, coordinate);
    const float low = coordinate(first);
    const float high = coordinate(last);
    const float cut = low + (high - low) * static_cast<float>(random & 0xffffU) / 65'536;
    if (!(cut < high)) return rows.size();
    features_[node] = feature;
    cuts_[node] = cut;
    const auto is_left = [&](std::uint32_t row) { return coordinate(row) <= cut; };
    return static_cast<std::size_t>(std::partition(rows.begin(), rows.end(), is_left) -
                                    rows.begin());
  }

  std::array<float, leaf_count> cuts_{};
  std::array<Feature, leaf_count> features_{};
  std::array<std::uint8_t, leaf_count> lengths_{};
};

}  // namespace troupe::anomalies
