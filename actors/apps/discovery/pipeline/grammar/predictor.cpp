#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"

#include <Eigen/Core>

#include <algorithm>

namespace troupe::grammar {

std::vector<float> model_predictor::rate_keywords(const keyword_round& round) {
  return network_pass(model_.keywords, as_floats(std::span(round.evidence)), round.sequences())
      .outputs();
}

std::vector<column_prediction> model_predictor::predict_columns(
    std::span<const scope>, const sample_list&, std::span<const column_evidence> evidence) {
  const std::array lengths{static_cast<std::uint32_t>(evidence.size())};
  const auto count = evidence.size() <= ensemble_columns_left_ ? model_.fields.size() : 1;
  ensemble_columns_left_ -= std::min(evidence.size(), ensemble_columns_left_);
  std::vector<column_prediction> predictions(evidence.size());
  Eigen::Map<Eigen::ArrayXf> means(reinterpret_cast<float*>(predictions.data()),
                                   std::ssize(predictions) * feature_count<column_prediction>);
  for (const auto& net : std::span(model_.fields).first(count)) {
    const network_pass pass(net, as_floats(evidence), lengths);
    const Eigen::Map<const Eigen::ArrayXf> log_odds(pass.outputs().data(), means.size());
    means += fraction(1, count) / (1 + (-log_odds).exp());
  }
  return predictions;
}

}  // namespace troupe::grammar
