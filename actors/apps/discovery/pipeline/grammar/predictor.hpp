#pragma once

#include <span>
#include <vector>

#include <troupe/interface.hpp>
#include "actors/apps/discovery/pipeline/grammar/column_evidence.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "actors/apps/discovery/pipeline/grammar/keyword_evidence.hpp"

namespace troupe::grammar {

/// Answers the two questions of inference that no rule can prove. In use, the networks of the
/// grammar model answer. In training, the labels answer, and the questions become the examples.
class predictor : public interface {
 public:
  /// Returns for each candidate the log-odds that it is a better next keyword than none.
  [[nodiscard]] virtual std::vector<float> rate_keywords(const keyword_round& round) = 0;

  /// Returns one prediction for each row of `evidence`, which describes the first columns of the scopes.
  [[nodiscard]] virtual std::vector<column_prediction> predict_columns(
      std::span<const scope> scopes, const sample_list& samples,
      std::span<const column_evidence> evidence) = 0;
};

/// Answers with the networks of a model, which must outlive it.
class model_predictor : public predictor {
 public:
  /// Runs of columns get the mean prediction of all networks for fields as long as all runs so far have
  /// at most `ensemble_columns` columns together. Then only the first network answers, which is faster.
  explicit model_predictor(const grammar_model& model, std::size_t ensemble_columns = 0)
      : model_(model), ensemble_columns_left_(ensemble_columns) {}

  std::vector<float> rate_keywords(const keyword_round& round) override;
  std::vector<column_prediction> predict_columns(
      std::span<const scope> scopes, const sample_list& samples,
      std::span<const column_evidence> evidence) override;

 private:
  const grammar_model& model_;
  std::size_t ensemble_columns_left_;
};

}  // namespace troupe::grammar
