#include "actors/apps/discovery/pipeline/classifier/recurrent_network.hpp"

#include <algorithm>
#include <bit>

namespace troupe::classifier {

std::vector<symbol_list> symbols_of(const flow_opening& opening) {
  std::vector<symbol_list> packets;
  for (const auto& packet : opening.segments) {
    auto& symbols = packets.emplace_back(
        symbol_list{static_cast<int>(opening.l4), packet.dir == opening.segments[0].dir ? 0 : 1,
                    std::countl_zero(packet.wire_size), std::min(packet.wire_size, 255U)});
    for (const auto byte : opening.payload(packet))
      if (std::ssize(symbols) < recurrent_network::symbols_per_packet) symbols.push_back(byte);
    for (Eigen::Index position = 0; auto& symbol : symbols) symbol += 256 * position++;
  }
  return packets;
}

Eigen::MatrixXf embed(const recurrent_network& net, std::span<const symbol_list> packets) {
  Eigen::MatrixXf sums = Eigen::MatrixXf::Zero(net.embedding.rows(), std::ssize(packets));
  for (Eigen::Index step = 0; const symbol_list& symbols : packets) {
    for (const Eigen::Index symbol : symbols) sums.col(step) += net.embedding.col(symbol);
    ++step;
  }
  return sums;
}

recurrent_pass::recurrent_pass(const recurrent_network& net, Eigen::MatrixXf embedded)
    : states(std::move(embedded)), attention(states.cols()) {
  for (Eigen::Index step = 0; step < states.cols(); ++step) {
    if (step > 0) states.col(step) += net.recurrence * states.col(step - 1);
    states.col(step) = states.col(step).array().tanh();
    attention[step] = net.query.dot(states.col(step));
  }
  // Much smaller numbers would become subnormal, which is slow.
  attention = (attention.array() - attention.maxCoeff()).max(-20).exp();
  attention /= attention.sum();
  pooled = states * attention;
}

recurrent_pass::derivatives recurrent_pass::derive(const recurrent_network& net,
                                                   const Eigen::VectorXf& by_pooled) const {
  derivatives out{Eigen::MatrixXf(states.rows(), states.cols()),
                  Eigen::VectorXf::Zero(states.rows())};
  Eigen::VectorXf by_state = Eigen::VectorXf::Zero(states.rows());
  for (Eigen::Index step = states.cols(); step-- > 0;) {
    const float by_score = attention[step] * by_pooled.dot(states.col(step) - pooled);
    out.by_query += by_score * states.col(step);
    by_state += attention[step] * by_pooled + by_score * net.query;
    out.by_embedded.col(step) = by_state.array() * (1 - states.col(step).array().square());
    by_state = net.recurrence.transpose().lazyProduct(out.by_embedded.col(step));
  }
  return out;
}

}  // namespace troupe::classifier
