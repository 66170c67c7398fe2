#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"

#include <algorithm>

namespace troupe::classifier {
namespace {

template <class Body, class Visit>
void for_each_weight_block(Body& body, Visit visit) {
  if (auto* net = std::get_if<grammar::network>(&body)) return visit(std::span(net->weights));
  const auto visit_all = [&](auto&... blocks) {
    (visit(std::span(blocks.data(), static_cast<std::size_t>(blocks.size()))), ...);
  };
  auto& net = std::get<recurrent_network>(body);
  visit_all(net.embedding, net.recurrence, net.query, net.output);
}

}  // namespace

grammar::network convolution::network_for(std::size_t labels) {
  grammar::network net{.inputs = position_inputs,
                       .channels = 48,
                       .layers = 2,
                       .outputs = static_cast<std::uint32_t>(labels)};
  net.weights.resize(net.weight_count());
  return net;
}

std::vector<float> convolution::encode(const flow_opening& opening, const segment& message) {
  const auto bytes = opening.payload(message);
  std::vector<float> inputs(std::size_t{positions} * position_inputs);
  for (std::size_t i = 0; i < std::min<std::size_t>(positions, bytes.size()); ++i) {
    const auto row = std::span(inputs).subspan(i * position_inputs);
    row[bytes[i] / 16U] = row[16 + bytes[i] % 16U] = row[byte_inputs + 1 + i] = 1;
    if (bytes[i] != 0 && (message.wire_size - bytes[i]) % 256 <= 20) row[32] = 1;
    if (opening.l4 == transport::tcp) row[byte_inputs] = 1;
  }
  return inputs;
}

std::vector<float> convolution::pool(std::span<const float> outputs) {
  std::vector<float> means(outputs.size() / positions);
  for (; !outputs.empty(); outputs = outputs.subspan(means.size()))
    for (std::size_t label = 0; label < means.size(); ++label)
      means[label] += outputs[label] / positions;
  return means;
}

std::vector<segment> flow_network::segments_of(const flow_opening& opening) const {
  std::vector<segment> segments = used_segments(opening.segments);
  if (std::holds_alternative<grammar::network>(body) && segments.size() > convolution::messages)
    segments.resize(convolution::messages);
  return segments;
}

std::vector<float> flow_network::scores(const flow_opening& opening) const {
  const std::vector<segment> segments = segments_of(opening);
  if (const auto* net = std::get_if<recurrent_network>(&body)) {
    const recurrent_pass pass(*net, embed(*net, symbols_of({opening.l4, segments, opening.bytes})));
    const Eigen::VectorXf values = net->output * pass.pooled;
    return {values.begin(), values.end()};
  }
  const auto& net = std::get<grammar::network>(body);
  std::vector<float> mean(net.outputs);
  for (const segment& message : segments) {
    const std::vector<float> inputs = convolution::encode(opening, message);
    const std::vector<float> values = convolution::pool(
        grammar::network_pass(net, inputs, {&convolution::positions, 1}).outputs());
    for (std::size_t label = 0; label < mean.size(); ++label)
      mean[label] += values[label] / static_cast<float>(segments.size());
  }
  return mean;
}

std::vector<float> flow_network::weights() const {
  std::vector<float> all;
  for_each_weight_block(body, [&](std::span<const float> block) {
    all.insert(all.end(), block.begin(), block.end());
  });
  return all;
}

void flow_network::set_weights(std::span<const float> values) {
  for_each_weight_block(body, [&](std::span<float> block) {
    std::ranges::copy(values.first(block.size()), block.begin());
    values = values.subspan(block.size());
  });
}

std::size_t rival_of(std::span<const float> scores, std::size_t label) {
  std::size_t rival = label == 0 ? 1 : 0;
  for (std::size_t other = 0; other < scores.size(); ++other)
    if (other != label && scores[other] > scores[rival]) rival = other;
  return rival;
}

}  // namespace troupe::classifier
