#pragma once

#include <cstddef>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/calibration.hpp"
#include "actors/apps/discovery/pipeline/classifier/ensemble.hpp"
#include "actors/apps/discovery/pipeline/classifier/opening.hpp"

namespace troupe::classifier {

/// A label that a flow may have, with the inputs from which its confidence is computed.
struct label_candidate {
  static constexpr std::size_t input_count = 16;
  static constexpr std::size_t forest_inputs = 2;  // the last ones
  static constexpr std::size_t port_inputs = 2;    // the first ones; they are 0 without a port

  std::size_t label = 0;
  port_use port;  // has no captures if the label never had a port of the flow
  std::array<double, input_count> inputs{};
};

/// Reads the used segments of a flow one by one and scores the flow at each decision point. Call
/// `begin`, then `advance` as often as needed. Reuse one object for many flows: it keeps its
/// memory.
class opening_scorer {
 public:
  explicit opening_scorer(const ensemble_model& ensemble)
      : ensemble_(&ensemble), scorer_(ensemble), tree_votes_(ensemble.labels.size()) {}

  /// Starts a new flow. The data that `opening` refers to must stay valid while the flow is read.
  void begin(const flow_opening& opening);

  /// Reads up to the next decision point. Returns false if no segments are left.
  bool advance();

  /// Returns the labels with the best scores, and those that `ports` suggest. Valid only after `advance` has
  /// returned true.
  [[nodiscard]] std::vector<label_candidate> candidates(std::span<const port_use> ports) const;

  [[nodiscard]] const feature_set& features() const noexcept { return features_; }
  /// The segments read so far.
  [[nodiscard]] std::span<const segment> segments_read() const noexcept {
    return std::span(segments_).first(read_count_);
  }
  /// The number of payload bytes read that differ from the byte before them. A repeated byte adds
  /// no information.
  [[nodiscard]] std::size_t informative_bytes() const noexcept { return informative_bytes_; }

 private:
  const ensemble_model* ensemble_;
  feature_set features_;
  flow_scorer scorer_;
  std::vector<float> tree_votes_;
  flow_opening opening_;
  std::vector<segment> segments_;
  std::size_t read_count_ = 0;
  std::size_t informative_bytes_ = 0;
  const ensemble_scores* scores_ = nullptr;
};

}  // namespace troupe::classifier
