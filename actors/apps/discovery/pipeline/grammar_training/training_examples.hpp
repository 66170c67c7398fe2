#pragma once

#include <vector>

#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/optimizer.hpp"

// Examples come from running inference itself with the labels in the place of a network. So the
// networks learn on the very evidence that they get in use.

namespace troupe::grammar {

/// Returns one example for each round of the search for keywords. The target of a candidate is 1 plus
/// how much better the types become with it.
[[nodiscard]] std::vector<training_example> keyword_examples(const labelled_protocol& protocol,
                                                             rng& random);

/// Returns the runs of columns that inference cuts, with the types that `model.keywords` finds.
[[nodiscard]] std::vector<training_example> field_examples(const labelled_protocol& protocol,
                                                           const grammar_model& model);

void keyword_loss_gradient(std::span<const float> targets, std::span<float> outputs);
void field_loss_gradient(std::span<const float> targets, std::span<float> outputs);

/// Returns a protocol as another capture could show it: some of its messages, and at times with the
/// other byte order or without directions and times.
[[nodiscard]] labelled_protocol random_variant(const labelled_protocol& protocol, rng& random);

/// Returns at most `count` messages, evenly spread.
[[nodiscard]] labelled_protocol spread_messages(const labelled_protocol& protocol,
                                                std::size_t count);

}  // namespace troupe::grammar
