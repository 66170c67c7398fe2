#include "actors/discovery/pipeline/grammar/predictor.hpp"

#include <bit>

namespace troupe::grammar {

std::vector<float> model_predictor::rate_keywords(const keyword_round& round) {
  return network_pass(model_.keywords, as_floats(std::span(round.evidence)), round.sequences())
      .outputs();
}

std::vector<column_prediction> model_predictor::predict_columns(
    std::span<const scope>, const sample_list&, std::span<const column_evidence> evidence) {
  const std::array lengths{static_cast<std::uint32_t>(evidence.size())};
  const network_pass pass(model_.fields, as_floats(evidence), lengths);
  std::vector<column_prediction> predictions;
  predictions.reserve(evidence.size());
  for (auto output = pass.outputs().begin(); output != pass.outputs().end();) {
    std::array<float, feature_count<column_prediction>> probabilities{};
    for (auto& probability : probabilities) probability = probability_of(*output++);
    predictions.push_back(std::bit_cast<column_prediction>(probabilities));
  }
  return predictions;
}

}  // namespace troupe::grammar
