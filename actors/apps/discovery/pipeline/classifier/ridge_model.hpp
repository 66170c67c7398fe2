#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/vocabulary.hpp"
#include "actors/apps/discovery/pipeline/classifier/vote_model.hpp"

namespace troupe::classifier {

/// A ridge regression for each label against all others, with the targets 1 and 0. Its kernel is
/// the sum of the feature groups' cosine similarities. The model has one row of label weights per
/// pattern, stored as 8-bit integers with one scale per row.
class ridge_model {
 public:
  ridge_model() = default;
  /// `weights` has `label_count` values for each element of `scales`.
  ridge_model(std::size_t label_count, std::vector<float> scales, std::vector<std::int8_t> weights);

  /// Adds the weights of `count` features of `pattern` to `sums`, which has one element per label.
  /// The caller divides the sums of a feature group by the square root of the number of the flow's
  /// features in this group.
  void add(pattern_id pattern, std::uint32_t count, std::span<float> sums) const noexcept {
    const float scale = static_cast<float>(count) * scales_[pattern];
    const std::int8_t* row = weights_.data() + std::size_t{pattern} * label_count_;
    float* to = sums.data();
    for (std::size_t i = 0; i < label_count_; ++i) to[i] += scale * static_cast<float>(row[i]);
  }

  [[nodiscard]] std::size_t label_count() const noexcept { return label_count_; }
  [[nodiscard]] std::span<const float> scales() const noexcept { return scales_; }
  [[nodiscard]] std::span<const std::int8_t> weights() const noexcept { return weights_; }

 private:
  std::size_t label_count_ = 0;
  std::vector<float> scales_;
  std::vector<std::int8_t> weights_;
};

[[nodiscard]] ridge_model learn_ridge(std::span<const learnt_pattern> patterns,
                                      std::span<const flow_features> features,
                                      std::span<const flow_origin> flows, std::size_t label_count);

}  // namespace troupe::classifier
