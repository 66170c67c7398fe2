#include <algorithm>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/optimizer.hpp"

namespace troupe::classifier {
namespace {

constexpr std::uint32_t positions = convolution::positions;

std::vector<std::uint8_t> encode(const flow_opening& opening, const segment& message) {
  std::vector<std::uint8_t> inputs;
  for (const float input : convolution::encode(opening, message))
    inputs.push_back(input > 0 ? 255 : 0);
  return inputs;
}

// The derivative of the cross entropy. The targets of the first position hold for all.
void pooled_loss(std::span<const float> targets, std::span<float> outputs) {
  auto probabilities = convolution::pool(outputs);
  apply_softmax(probabilities);
  for (; !outputs.empty(); outputs = outputs.subspan(probabilities.size()))
    for (std::size_t label = 0; label < probabilities.size(); ++label)
      outputs[label] = probabilities[label] - targets[label];
}

std::span<const segment> first_messages(const flow_opening& opening) {
  return opening.segments.first(std::min(opening.segments.size(), convolution::messages));
}

}  // namespace

member_model train_convolutional(std::span<const opening_example> examples, std::size_t label_count,
                                 rng& random) {
  std::vector<grammar::training_example> messages;
  for (const auto& example : examples) {
    for (const auto& message : first_messages(example.opening)) {
      messages.push_back({.sequences = {positions},
                          .inputs = encode(example.opening, message),
                          .targets = std::vector<float>(positions * label_count)});
      messages.back().targets[example.label] = 1;
    }
  }
  grammar::example_set set;
  for (const auto& message : messages) set.examples.push_back(&message);
  grammar::network net = convolution::network_for(label_count);
  grammar::initialise(net, random);
  grammar::optimise(net, {&set, 1}, pooled_loss,
                    {.steps = static_cast<std::uint32_t>(messages.size() / 2),
                     .rate = 0.01,
                     .input_dropout = 0.15},
                    random);
  return std::make_shared<const flow_network>(flow_network{std::move(net)});
}

}  // namespace troupe::classifier
