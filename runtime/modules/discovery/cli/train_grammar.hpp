#pragma once

#include <string>
#include <vector>

#include "actors/discovery/pipeline/grammar_training/grammar_trainer.hpp"
#include "runtime/cli/console.hpp"

namespace troupe::cli {

/// The arguments of `troupe train grammar [FOLDER...]`.
struct train_grammar_request {
  // They contain labelled messages, one file for each protocol.
  std::vector<std::string> folders;
  // The file to write. Its model card is written beside it. Empty means that only figures are
  // printed.
  std::string output = "grammar.model";
  grammar::grammar_training_options options;
  // Whether to cross-validate over whole protocols, in five folds.
  bool evaluate = false;
  // Files to evaluate and never to train on.
  std::vector<std::string> held_out;
};

[[nodiscard]] exit_code train_grammar_command(const train_grammar_request& request, console& io);

}  // namespace troupe::cli
