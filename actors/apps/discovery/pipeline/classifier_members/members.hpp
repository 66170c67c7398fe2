// Models that could join the ensemble of the classifier. `troupe train classifier --compare-members` measures
// what each adds on sources that were left out; docs/decisions/0018 has the result.
#pragma once

#include <troupe/rng.hpp>

#include "actors/apps/discovery/pipeline/classifier/training.hpp"

namespace troupe::classifier {

using member_model = std::shared_ptr<const flow_network>;
using member_trainer = member_model (*)(std::span<const opening_example> examples,
                                        std::size_t label_count, rng& random);

/// The network of the grammar stage on the bytes of a message, averaged over positions and messages.
[[nodiscard]] member_model train_convolutional(std::span<const opening_example> examples,
                                               std::size_t label_count, rng& random);

/// A network of LSTM cells with one step for each packet, and attention over them.
[[nodiscard]] member_model train_recurrent(std::span<const opening_example> examples,
                                           std::size_t label_count, rng& random);

/// Returns a classifier in which a member decides alone. Its confidence is calibrated on two folds that
/// leave sources out, and one that leaves labels out.
[[nodiscard]] result<classifier_model> train_alone(std::span<const labelled_flow> flows,
                                                   member_trainer train,
                                                   const training_options& options);

/// Trains a member in each fold, and adds its probabilities to the inputs of every candidate. Returns the
/// fraction of the known flows of left-out sources for which its own best label is right.
double add_member(trial_set& set, member_trainer train, const training_options& options);

/// Takes the inputs of the random forest away from every candidate.
void remove_forest(trial_set& set);

/// Replaces log-odds by probabilities.
void apply_softmax(std::span<float> values);

}  // namespace troupe::classifier
