#include "actors/apps/explanation/network_terms.hpp"

#include <troupe/support/number_text.hpp>

#include <fmt/core.h>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/explanation/integrated_gradients.hpp"

namespace troupe::explanation {
namespace {

using classifier::convolution;

void add_byte(decision& out, std::size_t message, std::size_t offset, double value) {
  out.messages[message].saliency[offset] = value;
  out.features.push_back({fmt::format("{:02x} at offset {} in message {}",
                                      out.messages[message].bytes[offset], offset, message + 1),
                          value});
}

void keep_first_bytes(salient_message& message, std::size_t count) {
  message.bytes.resize(std::min(message.bytes.size(), count));
  message.saliency.resize(message.bytes.size());
}

// The baseline has the same transport and positions, but no values of bytes.
void add_network_parts(const grammar::network& net, const classifier::flow_opening& opening,
                       const Eigen::VectorXf& by_scores, decision& out) {
  const Eigen::MatrixXf weights = by_scores.replicate(1, convolution::positions) /
                                  static_cast<float>(convolution::positions * out.messages.size());
  std::vector<double> layers(net.layers + 1);
  for (std::size_t index = 0; index < out.messages.size(); ++index) {
    const std::vector<float> encoded = convolution::encode(opening, opening.segments[index]);
    const Eigen::MatrixXf input =
        Eigen::MatrixXf::Map(encoded.data(), net.inputs, convolution::positions);
    Eigen::MatrixXf baseline = input;
    baseline.topRows(convolution::byte_inputs).setZero();
    const attribution parts = network_line(net, baseline, input).attribute(weights);
    out.expected += parts.expected;
    std::ranges::transform(layers, parts.layers, layers.begin(), std::plus());
    keep_first_bytes(out.messages[index], convolution::positions);
    for (std::size_t byte = 0; byte < out.messages[index].bytes.size(); ++byte)
      add_byte(out, index, byte, parts.inputs.col(static_cast<Eigen::Index>(byte)).sum());
  }
  for (std::size_t layer = 0; layer < layers.size(); ++layer)
    out.path.push_back(
        {fmt::format("layer {}", layer), fmt::format("lead {:+.2f}", layers[layer])});
}

// The baseline has as many packets, but no symbols. All its scores are zero.
void add_network_parts(const classifier::recurrent_network& net,
                       const classifier::flow_opening& opening, const Eigen::VectorXf& by_scores,
                       decision& out) {
  const std::vector<classifier::symbol_list> packets = classifier::symbols_of(opening);
  const Eigen::MatrixXf embedded = classifier::embed(net, packets);
  const Eigen::VectorXf by_pooled = net.output.transpose().lazyProduct(by_scores);
  const Eigen::MatrixXf gradient = mean_gradient(net, embedded, by_pooled);
  const classifier::recurrent_pass pass(net, embedded);
  const auto& names = classifier::packet_symbols;
  for (std::size_t index = 0; index < packets.size(); ++index) {
    const auto step = static_cast<Eigen::Index>(index);
    keep_first_bytes(out.messages[index], packets[index].size() - names.size());
    for (std::size_t position = 0; position < packets[index].size(); ++position) {
      const double value = gradient.col(step).dot(net.embedding.col(packets[index][position]));
      if (position >= names.size()) {
        add_byte(out, index, position - names.size(), value);
      } else {
        out.features.push_back(
            {fmt::format("the {} of message {}", names[position], index + 1), value});
      }
    }
    out.messages[index].attention = pass.attention[step];
    out.path.push_back(
        {fmt::format("state {}", index + 1),
         fmt::format("lead {:+.2f}, with {} of the attention", by_pooled.dot(pass.states.col(step)),
                     percent_text(pass.attention[step]))});
  }
}

decision with_lead_over(std::size_t rival, const flow_case& flow, decision out) {
  Eigen::VectorXf by_scores = Eigen::VectorXf::Zero(std::ssize(flow.model.ensemble.labels));
  by_scores[static_cast<Eigen::Index>(flow.label)] = 1;
  by_scores[static_cast<Eigen::Index>(rival)] = -1;
  std::visit([&](const auto& net) { add_network_parts(net, flow.opening, by_scores, out); },
             flow.model.network->body);
  return out;
}

}  // namespace

std::string explain_network(const flow_case& flow, decision& out) {
  const std::vector<float> scores = flow.model.network->scores(flow.opening);
  const std::size_t rival = classifier::rival_of(scores, flow.label);
  // Generic text can be the rival, but is never a candidate.
  const std::size_t runner_up = flow.runner_up.value_or(rival);
  const decision other = runner_up == rival ? decision{} : with_lead_over(runner_up, flow, out);
  out = with_lead_over(rival, flow, std::move(out));
  out.method = "integrated gradients";
  out.output = fmt::format("lead over {}", flow.model.ensemble.labels[rival]);
  out.value = scores[flow.label] - scores[rival];
  const classifier::calibration& calibrator = flow.model.calibrator;
  out.confidence_parts = {{"network", calibrator.confidence({&out.value, 1}) -
                                          calibrator.confidence({&out.expected, 1})}};
  const std::vector<contribution>& against = runner_up == rival ? out.features : other.features;
  return std::ranges::max_element(against, {}, &contribution::value)->name;
}

}  // namespace troupe::explanation
