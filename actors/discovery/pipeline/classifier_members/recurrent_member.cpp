#include <Eigen/Core>
#include <algorithm>
#include <bit>

#include "actors/discovery/pipeline/classifier_members/members.hpp"

namespace troupe::classifier {
namespace {

constexpr Eigen::Index state_size = 64;
constexpr Eigen::Index symbols_per_packet = 24;
constexpr std::size_t epochs = 30;

using symbol_list = std::vector<Eigen::Index>;

// A symbol is a value at a position: the transport, the direction, the size, and then the first bytes.
std::vector<symbol_list> symbols_of(const flow_opening& opening) {
  std::vector<symbol_list> packets;
  for (const auto& packet : opening.segments) {
    auto& symbols = packets.emplace_back(
        symbol_list{static_cast<int>(opening.l4), packet.dir == opening.segments[0].dir ? 0 : 1,
                    std::countl_zero(packet.wire_size), std::min(packet.wire_size, 255U)});
    for (const auto byte : opening.payload(packet))
      if (std::ssize(symbols) < symbols_per_packet) symbols.push_back(byte);
    for (Eigen::Index position = 0; auto& symbol : symbols) symbol += 256 * position++;
  }
  return packets;
}

// state = tanh(sum of the symbols' embeddings + recurrence * previous state); log-odds = output * state
struct recurrent_network {
  Eigen::MatrixXf embedding;
  Eigen::MatrixXf recurrence;
  Eigen::MatrixXf output;

  // The first state is the one before the first packet.
  [[nodiscard]] std::vector<Eigen::VectorXf> states_of(std::span<const symbol_list> packets) const {
    std::vector<Eigen::VectorXf> states{Eigen::VectorXf::Zero(state_size)};
    for (const auto& symbols : packets) {
      Eigen::VectorXf sum = recurrence * states.back();
      for (const auto symbol : symbols) sum += embedding.col(symbol);
      states.emplace_back(sum.array().tanh());
    }
    return states;
  }

  [[nodiscard]] Eigen::VectorXf probabilities(const Eigen::VectorXf& state) const {
    Eigen::VectorXf values = output * state;
    apply_softmax({values.data(), values.data() + values.size()});
    return values;
  }

  // One step of gradient descent through time, on the cross entropy after each packet.
  void learn(std::span<const symbol_list> packets, std::size_t label, float rate) {
    const auto states = states_of(packets);
    Eigen::VectorXf from_later = Eigen::VectorXf::Zero(state_size);
    for (auto step = packets.size(); step > 0; --step) {
      Eigen::VectorXf residual = probabilities(states[step]);
      residual[static_cast<Eigen::Index>(label)] -= 1;
      const Eigen::VectorXf gradient = ((output.transpose() * residual + from_later).array() *
                                        (1 - states[step].array().square()))
                                           .min(1)
                                           .max(-1);
      from_later = recurrence.transpose() * gradient;
      output.noalias() -= rate * residual * states[step].transpose();
      recurrence.noalias() -= rate / 10 * gradient * states[step - 1].transpose();
      for (const auto symbol : packets[step - 1]) embedding.col(symbol) -= rate * gradient;
    }
  }
};

}  // namespace

member_model train_recurrent(std::span<const opening_example> examples, std::size_t label_count,
                             rng& random) {
  recurrent_network net{Eigen::MatrixXf::Zero(state_size, 256 * symbols_per_packet),
                        Eigen::MatrixXf::Identity(state_size, state_size) / 2,
                        Eigen::MatrixXf(static_cast<Eigen::Index>(label_count), state_size)};
  for (auto& weight : net.output.reshaped()) weight = static_cast<float>(random.uniform() - 0.5);
  const auto steps = epochs * examples.size();
  for (auto remaining = steps; remaining > 0; --remaining) {
    const auto& example = examples[random.below(examples.size())];
    auto packets = symbols_of(example.opening);
    for (auto& symbols : packets)
      std::erase_if(symbols, [&](Eigen::Index) { return random.chance(0.3); });  // dropout
    net.learn(packets, example.label,
              0.02F * static_cast<float>(remaining) / static_cast<float>(steps));
  }
  return [net](const flow_opening& opening) {
    const auto values = net.probabilities(net.states_of(symbols_of(opening)).back());
    return std::vector<float>(values.begin(), values.end());
  };
}

}  // namespace troupe::classifier
