#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar_training/training_examples.hpp"

namespace troupe::grammar {

struct grammar_training_options {
  std::uint64_t seed = 1;
  std::string name = "grammar 3";
  /// The number of made-up protocols. The number of steps, the time and the memory grow with it.
  std::uint32_t made_up = 24'000;
};

/// Receives texts for people about the progress of the training.
using training_progress = std::function<void(const std::string&)>;

/// Trains a model in two stages. In the first, all networks learn from made-up protocols. In the second,
/// the networks for fields briefly learn from labelled protocols as well; labelled message types did not
/// carry over to other protocols. The second stage can be repeated, as cross-validation needs. One program
/// on one kind of processor gives the same model for the same arguments, bit for bit.
class grammar_trainer {
 public:
  /// Runs the first stage.
  grammar_trainer(grammar_training_options options, training_progress report);

  /// Runs the second stage. Without protocols, it returns the model of the first.
  [[nodiscard]] grammar_model fine_tuned(std::span<const labelled_protocol* const> protocols) const;

 private:
  using example_source = std::function<std::vector<training_example>(const labelled_protocol&)>;

  /// `subject` begins the texts about the progress.
  [[nodiscard]] std::vector<training_example> made_up_examples(std::string_view subject,
                                                               const example_source& examples_of,
                                                               rng& random) const;
  /// Trains from random weights. `schedule` gives the steps and the dropout.
  void train(std::string_view subject, network& net, const std::vector<training_example>& examples,
             loss_gradient loss, optimizer_options schedule, rng& random) const;
  void announce(const std::string& text) const;

  grammar_training_options options_;
  training_progress report_;
  grammar_model model_;
  std::vector<training_example> field_examples_;
};

}  // namespace troupe::grammar
