#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/features.hpp"
#include "actors/apps/discovery/pipeline/classifier/port_table.hpp"
#include "actors/apps/discovery/pipeline/classifier/random_forest.hpp"
#include "actors/apps/discovery/pipeline/classifier/ridge_model.hpp"
#include "actors/apps/discovery/pipeline/classifier/vocabulary.hpp"
#include "actors/apps/discovery/pipeline/classifier/vote_model.hpp"

namespace troupe::classifier {

/// The three models that score protocols, with the labels and the vocabulary that they share.
struct ensemble_model {
  std::vector<std::string> labels;  // ascending, at most 255
  vocabulary vocab;
  vote_model votes;
  ridge_model ridge;
  random_forest forest;  // It reads bytes instead of features, so `learn_ensemble` leaves it empty.
  std::vector<port_use> ports;
  // The following have one element per label.
  std::vector<std::uint16_t> transports;  // a bit for each transport that the label had
  std::vector<float> expected_votes;      // the sum of `label_votes::expected` over all features
};

[[nodiscard]] ensemble_model learn_ensemble(std::vector<std::string> labels,
                                            std::span<const flow_features> features,
                                            std::span<const flow_origin> flows);

/// The scores of one flow so far. Every vector has one element per label.
struct ensemble_scores {
  std::vector<label_votes> votes;
  std::vector<float> ridge;  // about 0..1
};

/// Scores one flow step by step, while its messages are read. `restart` begins a new flow.
class flow_scorer {
 public:
  explicit flow_scorer(const ensemble_model& ensemble);

  void restart();
  /// Adds the features that were added to the set since the last call.
  void add(const feature_set& features);
  /// The scores of all features added so far. The reference is valid until the next call.
  [[nodiscard]] const ensemble_scores& scores();

 private:
  void add_group(std::span<const feature_key> new_keys, std::size_t group);

  const ensemble_model* ensemble_;
  std::array<std::size_t, feature_group_count> added_counts_{};
  std::array<std::vector<float>, feature_group_count> ridge_sums_;  // before normalisation
  std::vector<std::uint16_t> pattern_counts_;  // by pattern; all 0 between calls
  std::vector<pattern_id> touched_patterns_;
  ensemble_scores scores_;
};

}  // namespace troupe::classifier
