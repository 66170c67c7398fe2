#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/discovery/work.hpp>
#include "actors/apps/discovery/pipeline/classifier/calibration.hpp"
#include "actors/apps/discovery/pipeline/classifier/ensemble.hpp"
#include "actors/apps/discovery/pipeline/classifier/opening.hpp"
#include "actors/apps/discovery/pipeline/classifier/opening_scorer.hpp"
#include "actors/apps/discovery/pipeline/classifier/own_names.hpp"

namespace troupe::classifier {

struct flow_network;

/// When a flow is named.
struct decision_rule {
  double threshold = 0.6;        // minimum confidence for giving a label
  double early_threshold = 0.9;  // minimum confidence for deciding before all segments were read

  /// The minimum number of informative bytes (see `opening_scorer::informative_bytes`). The shortest real
  /// opening is two MQTT pings of two bytes each. Fewer bytes could begin many protocols.
  static constexpr std::size_t min_bytes = 4;

  /// Returns whether no more segments need to be read. A short first message may be that of several protocols.
  [[nodiscard]] bool is_final(double confidence, std::size_t informative_bytes) const noexcept {
    return confidence >= early_threshold && informative_bytes >= 3 * min_bytes;
  }
};

/// A trained classifier. It is not changed after it was trained or loaded, so workers can share it.
struct classifier_model {
  std::string name;  // name and version, such as "classifier 1"
  ensemble_model ensemble;
  calibration calibrator;
  decision_rule rule;
  std::vector<own_name> own_names;  // They are kept in a file of their own.
  // If there is one, it decides alone, and the ensemble has only its labels.
  std::shared_ptr<const flow_network> network = {};
};

/// Names the protocol of a flow, or abstains. Reuse one classifier for many flows, one after
/// another: it keeps its memory. Two threads must not use it at the same time.
class flow_classifier {
 public:
  /// `model` must outlive the classifier.
  explicit flow_classifier(const classifier_model& model)
      : model_(&model), scorer_(model.ensemble) {}

  [[nodiscard]] verdict classify(const flow_opening& opening);

 private:
  [[nodiscard]] verdict classify_trained(const flow_opening& opening);
  void explain(const label_candidate& best, const flow_opening& opening, verdict& answer) const;

  const classifier_model* model_;
  opening_scorer scorer_;
};

/// Classifies a single flow.
[[nodiscard]] verdict classify_flow(const classifier_model& model, const flow_opening& opening);

/// Classifies each flow of a group, unless a header declares its protocol, and the group as a whole. The group gets the label with the
/// largest sum of confidences over all flows; flows with other labels lower its confidence. When
/// the stop token fires, the remaining flows get an empty verdict.
[[nodiscard]] classification classify(const classifier_model& model, const traffic_group& group,
                                      const work_context& work);

}  // namespace troupe::classifier
