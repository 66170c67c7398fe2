#pragma once

#include <troupe/result.hpp>

#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"
#include "actors/apps/explanation/decision.hpp"
#include "actors/apps/explanation/forest_shap.hpp"

namespace troupe::explanation {

/// Explains the verdicts of a classifier, be it an ensemble or a network. Reuse it for many flows, on one thread.
class flow_explainer {
 public:
  /// The model must outlive it.
  explicit flow_explainer(const classifier::classifier_model& model)
      : model_(model), forest_(model.ensemble.forest) {}

  /// It is an error if this model does not give that verdict.
  [[nodiscard]] result<decision> explain(const classifier::flow_opening& opening,
                                         const verdict& answer);
  [[nodiscard]] result<decision> explain(const traffic_group& group, const flow& record,
                                         const verdict& answer);

 private:
  const classifier::classifier_model& model_;
  forest_shap forest_;
};

}  // namespace troupe::explanation
