#pragma once

#include "actors/apps/discovery/pipeline/classifier/training.hpp"

namespace troupe::classifier {

/// The results for some trials. `right` and `wrong` are fractions of `flows`; the other flows got no name.
struct score_card {
  std::size_t flows = 0;
  double right = 0;
  double wrong = 0;
  // The same, if each pair of capture and label has the same weight.
  double right_by_capture = 0;
  double wrong_by_capture = 0;
  double right_if_sure = 0;  // the fraction of the names shown with 90 % or more that are right
  // Expected calibration error: the mean of |confidence - accuracy| over ten bins, of named flows.
  double calibration_error = 0;
};

/// Selects trials.
struct trial_filter {
  std::optional<bool> foreign = false;  // `nullopt` means both
  bool labels_left_out = false;         // otherwise sources were left out
  port_view ports = port_view::as_captured;
  std::string fold_name = {};  // empty means all
};

/// Measures how well the training works on flows that it has not seen. The confidence is cross-fitted: the
/// calibration of a fold has not learnt from the fold's test flows.
class evaluation {
 public:
  /// The trials must outlive the evaluation.
  explicit evaluation(const trial_set& trials);

  [[nodiscard]] score_card score(const trial_filter& filter, const decision_rule& rule = {}) const;

 private:
  /// Decides like `flow_classifier`. The label is empty for an abstention.
  [[nodiscard]] verdict::candidate decide(const trial& trial, const decision_rule& rule) const;

  const trial_set& set_;
  std::vector<calibration> calibrations_;  // by fold
};

}  // namespace troupe::classifier
