#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/error.hpp>
#include <troupe/result.hpp>
#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"

namespace troupe::classifier {

struct training_options {
  std::uint64_t seed = 1;
  std::string name = "classifier 2";  // name and version, as results show them
  std::size_t folds = 8;              // that leave sources out
  std::size_t left_out_groups = 6;    // groups of labels that represent foreign traffic in turn
  std::function<void(std::size_t done, std::size_t folds)> on_progress = {};
};

/// The ports with which a flow is scored.
enum class port_view : std::uint8_t {
  as_captured,
  hidden,
  misleading,  // A foreign flow gets the port of a training flow, as if it was hiding there.
};

/// The candidates of one flow at each decision point, by an ensemble that was not trained on its source.
struct trial {
  struct candidate {
    std::string label;
    std::vector<double> inputs;
  };

  struct decision_point {
    std::size_t segments = 0;
    std::size_t informative_bytes = 0;
    std::vector<candidate> candidates;
  };

  std::uint32_t flow = 0;
  std::size_t fold = 0;
  port_view ports = port_view::as_captured;
  bool foreign = false;  // The true label was not in training, so every answer is wrong.
  double weight = 1;     // in the calibration
  std::vector<decision_point> decision_points = {};  // empty if the flow has too little payload
};

struct trial_set {
  std::span<const labelled_flow> flows;
  std::vector<fold> folds;  // first those that leave sources out, then those that leave labels out
  std::size_t source_fold_count = 0;
  std::vector<trial> trials;
};

/// Trains an ensemble for each fold and scores the fold's test flows. The flows must outlive the result. Returns
/// an error if there are too many flows or labels, or fewer than two labels or captures.
[[nodiscard]] result<trial_set> run_trials(std::span<const labelled_flow> flows,
                                           const training_options& options);

/// Learns the confidence from the trials of all flows but those with these sorted indices.
[[nodiscard]] calibration calibrate(const trial_set& trials,
                                    std::span<const std::uint32_t> excluded_flows = {});

/// Returns a few of the `training` flows of each capture, because some captures have a hundred that are nearly
/// equal. `labels` are sorted.
[[nodiscard]] std::vector<opening_example> examples_of(std::span<const labelled_flow> flows,
                                                       std::span<const std::uint32_t> training,
                                                       std::span<const std::string> labels);

/// Trains an ensemble on the flows whose indices are in `training`. `features` are `features_of(flows)`.
[[nodiscard]] ensemble_model train_ensemble(std::span<const labelled_flow> flows,
                                            std::span<const flow_features> features,
                                            std::span<const std::uint32_t> training);

/// Trains the ensemble on all flows, and the confidence on the trials. The same flows in the same order with the
/// same options give the same model, bit for bit.
[[nodiscard]] classifier_model train_classifier(const trial_set& trials,
                                                const training_options& options);

}  // namespace troupe::classifier
