#include <algorithm>

#include "actors/discovery/pipeline/classifier_members/members.hpp"
#include "actors/discovery/pipeline/grammar_training/optimizer.hpp"

namespace troupe::classifier {
namespace {

constexpr std::uint32_t positions = 24;
constexpr std::size_t convolved_messages = 2;
// Both halves of the byte, whether it fits the length, whether the transport is TCP, and the position.
constexpr std::uint32_t position_inputs = 16 + 16 + 2 + positions;

template <class Number>
std::vector<Number> encode(const flow_opening& opening, const segment& message, Number high) {
  const auto bytes = opening.payload(message);
  std::vector<Number> inputs(std::size_t{positions} * position_inputs);
  for (std::size_t i = 0; i < std::min<std::size_t>(positions, bytes.size()); ++i) {
    const auto row = std::span(inputs).subspan(i * position_inputs);
    row[bytes[i] / 16U] = row[16 + bytes[i] % 16U] = row[34 + i] = high;
    if (bytes[i] != 0 && (message.wire_size - bytes[i]) % 256 <= 20) row[32] = high;
    if (opening.l4 == transport::tcp) row[33] = high;
  }
  return inputs;
}

std::vector<float> pooled_probabilities(std::span<const float> outputs) {
  std::vector<float> means(outputs.size() / positions);
  for (; !outputs.empty(); outputs = outputs.subspan(means.size()))
    for (std::size_t label = 0; label < means.size(); ++label)
      means[label] += outputs[label] / positions;
  apply_softmax(means);
  return means;
}

// The derivative of the cross entropy. The targets of the first position hold for all.
void pooled_loss(std::span<const float> targets, std::span<float> outputs) {
  const auto probabilities = pooled_probabilities(outputs);
  for (; !outputs.empty(); outputs = outputs.subspan(probabilities.size()))
    for (std::size_t label = 0; label < probabilities.size(); ++label)
      outputs[label] = probabilities[label] - targets[label];
}

std::span<const segment> first_messages(const flow_opening& opening) {
  return opening.segments.first(std::min(opening.segments.size(), convolved_messages));
}

}  // namespace

member_model train_convolutional(std::span<const opening_example> examples, std::size_t label_count,
                                 rng& random) {
  std::vector<grammar::training_example> messages;
  for (const auto& example : examples) {
    for (const auto& message : first_messages(example.opening)) {
      messages.push_back({.sequences = {positions},
                          .inputs = encode(example.opening, message, std::uint8_t{255}),
                          .targets = std::vector<float>(positions * label_count)});
      messages.back().targets[example.label] = 1;
    }
  }
  grammar::example_set set;
  for (const auto& message : messages) set.examples.push_back(&message);
  grammar::network net{.inputs = position_inputs,
                       .channels = 48,
                       .layers = 2,
                       .outputs = static_cast<std::uint32_t>(label_count)};
  grammar::initialise(net, random);
  grammar::optimise(net, {&set, 1}, pooled_loss,
                    {.steps = static_cast<std::uint32_t>(messages.size() / 2),
                     .rate = 0.01,
                     .input_dropout = 0.15},
                    random);
  return [net](const flow_opening& opening) {
    std::vector<float> mean(net.outputs);
    for (const auto& message : first_messages(opening)) {
      const auto inputs = encode(opening, message, 1.0F);
      const auto probabilities =
          pooled_probabilities(grammar::network_pass(net, inputs, {&positions, 1}).outputs());
      for (std::size_t label = 0; label < mean.size(); ++label)
        mean[label] += probabilities[label] / static_cast<float>(first_messages(opening).size());
    }
    return mean;
  };
}

}  // namespace troupe::classifier
