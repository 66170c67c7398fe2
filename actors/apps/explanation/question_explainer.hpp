#pragma once

#include "actors/apps/explanation/integrated_gradients.hpp"
#include "actors/apps/explanation/network_questions.hpp"

namespace troupe::explanation {

/// Explains the answers of the grammar's networks by integrated gradients. The baseline is a sequence in
/// which no position stands out: each has the mean evidence of all. For a single position it is zero.
class question_explainer {
 public:
  /// The question must outlive it. Positions up to `max_position` can be explained.
  question_explainer(const network_question& question, std::size_t max_position);

  [[nodiscard]] decision explain(const network_question::outcome& chosen) const;

 private:
  [[nodiscard]] std::vector<attribution> attribute(std::size_t position) const;
  [[nodiscard]] std::vector<contribution> named_parts(const Eigen::MatrixXf& inputs) const;
  [[nodiscard]] std::optional<std::size_t> runner_up_of(std::size_t position) const;

  const network_question& question_;
  Eigen::Index positions_;
  std::vector<network_line> lines_;
};

}  // namespace troupe::explanation
