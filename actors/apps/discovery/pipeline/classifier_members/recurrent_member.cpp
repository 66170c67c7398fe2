#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"

namespace troupe::classifier {
namespace {

constexpr std::size_t epochs = 60;
constexpr float first_rate = 0.1F;

// One step of gradient descent through time, on the cross entropy.
void learn(recurrent_network& net, std::span<const symbol_list> packets, std::size_t label,
           float rate) {
  const recurrent_pass pass(net, embed(net, packets));
  Eigen::VectorXf residual = net.output * pass.pooled;
  apply_softmax({residual.data(), residual.data() + residual.size()});
  residual[static_cast<Eigen::Index>(label)] -= 1;
  const auto [by_embedded, by_query] = pass.derive(net, net.output.transpose() * residual);
  net.output.noalias() -= rate * residual * pass.pooled.transpose();
  net.query -= rate / 10 * by_query;
  const Eigen::MatrixXf clipped = by_embedded.array().min(1).max(-1);
  if (packets.size() > 1) net.recurrence -= rate / 10 * pass.by_recurrence(clipped);
  for (Eigen::Index step = 0; const symbol_list& symbols : packets) {
    for (const auto symbol : symbols) net.embedding.col(symbol) -= rate * clipped.col(step);
    ++step;
  }
}

}  // namespace

member_model train_recurrent(std::span<const opening_example> examples, std::size_t label_count,
                             rng& random) {
  recurrent_network net(label_count);
  for (auto& weight : net.output.reshaped()) weight = static_cast<float>(random.uniform() - 0.5);
  const auto steps = epochs * examples.size();
  for (auto remaining = steps; remaining > 0; --remaining) {
    const auto& example = examples[random.below(examples.size())];
    auto packets = symbols_of(example.opening);
    packets.resize(1 + random.below(packets.size()));  // A flow may end after any packet.
    for (auto& symbols : packets)
      std::erase_if(symbols, [&](Eigen::Index) { return random.chance(0.3); });  // dropout
    learn(net, packets, example.label,
          first_rate * static_cast<float>(remaining) / static_cast<float>(steps));
  }
  return std::make_shared<const flow_network>(flow_network{std::move(net)});
}

}  // namespace troupe::classifier
