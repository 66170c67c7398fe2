#pragma once

#include <span>
#include <string>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar_training/boundary_scores.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/grammar_trainer.hpp"

namespace troupe::grammar {

struct scored_protocol {
  std::string name;
  boundary_scores scores;
  double f1_of_twelve = 0;  // if only 12 messages, evenly spread, are given and scored
};

/// Infers the format of one protocol with the model, in ACCURATE, and scores it by the labels.
[[nodiscard]] scored_protocol evaluate_model(const grammar_model& model,
                                             const labelled_protocol& truth);

/// Scores each protocol with a model that was fine-tuned on the other folds only. Protocol number i is in
/// fold i modulo `folds`. The result is in the order of `protocols`.
[[nodiscard]] std::vector<scored_protocol> cross_validate(
    const grammar_trainer& trainer, std::span<const labelled_protocol* const> protocols,
    std::size_t folds);

/// Returns the unweighted mean of the protocols' scores.
[[nodiscard]] scored_protocol mean_of(std::string name, std::span<const scored_protocol> protocols);

/// Returns the scores as a table in Markdown, or "" if there are none.
[[nodiscard]] std::string score_table(std::span<const scored_protocol> rows);

/// Returns the model's card as Markdown: what it is, how it was trained, `figures` and its limits.
[[nodiscard]] std::string model_card(const grammar_model& model,
                                     const grammar_training_options& options,
                                     std::span<const labelled_protocol* const> learnt_from,
                                     const std::string& figures);

}  // namespace troupe::grammar
