#include "actors/apps/discovery/pipeline/classifier/recurrent_network.hpp"

#include <algorithm>
#include <bit>

namespace troupe::classifier {
namespace {

constexpr Eigen::Index cell_count = recurrent_network::state_size;
using cell_values = Eigen::Array<float, cell_count, 1>;

enum class lstm_part : std::uint8_t { input, forget, output, candidate };

template <class Matrix>
auto part_of(Matrix& parts, lstm_part part, Eigen::Index step) {
  return parts.col(step)
      .template segment<cell_count>(static_cast<Eigen::Index>(part) * cell_count)
      .array();
}

/// Replaces the sums of a step in `gates`, and sets its memory and state.
void run_lstm_step(recurrent_pass& pass, Eigen::Index step) {
  const auto gate = [&](lstm_part part) { return part_of(pass.gates, part, step); };
  gate(lstm_part::forget) += 1;  // An untrained cell remembers.
  // This form of the sigmoid neither overflows nor becomes subnormal.
  for (const lstm_part part : {lstm_part::input, lstm_part::forget, lstm_part::output})
    gate(part) = 0.5F + 0.5F * (0.5F * gate(part)).tanh();
  gate(lstm_part::candidate) = gate(lstm_part::candidate).tanh();
  pass.memories.col(step + 1) = gate(lstm_part::forget) * pass.memories.col(step).array() +
                                gate(lstm_part::input) * gate(lstm_part::candidate);
  pass.states.col(step) = gate(lstm_part::output) * pass.memories.col(step + 1).array().tanh();
}

/// Sets the column of a step in `by_sums`, and carries `by_memory` back to the step before it.
void derive_lstm_step(const recurrent_pass& pass, Eigen::Index step, const cell_values& by_state,
                      cell_values& by_memory, Eigen::MatrixXf& by_sums) {
  const cell_values input = part_of(pass.gates, lstm_part::input, step);
  const cell_values forget = part_of(pass.gates, lstm_part::forget, step);
  const cell_values output = part_of(pass.gates, lstm_part::output, step);
  const cell_values candidate = part_of(pass.gates, lstm_part::candidate, step);
  const cell_values squashed = pass.memories.col(step + 1).array().tanh();
  by_memory += by_state * output * (1 - squashed.square());
  part_of(by_sums, lstm_part::input, step) = by_memory * candidate * input * (1 - input);
  part_of(by_sums, lstm_part::forget, step) =
      by_memory * pass.memories.col(step).array() * forget * (1 - forget);
  part_of(by_sums, lstm_part::output, step) = by_state * squashed * output * (1 - output);
  part_of(by_sums, lstm_part::candidate, step) = by_memory * input * (1 - candidate.square());
  by_memory *= forget;
}

}  // namespace

recurrent_network::recurrent_network(std::size_t labels, cell_kind kind)
    : cell(kind),
      embedding(Eigen::MatrixXf::Zero((kind == cell_kind::lstm ? 4 : 1) * state_size,
                                      256 * symbols_per_packet)),
      recurrence(Eigen::MatrixXf::Zero(embedding.rows(), state_size)),
      output(Eigen::MatrixXf::Zero(static_cast<Eigen::Index>(labels), state_size)) {}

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
    : gates(std::move(embedded)),
      memories(Eigen::MatrixXf::Zero(cell_count, gates.cols() + 1)),
      states(cell_count, gates.cols()),
      attention(gates.cols()) {
  for (Eigen::Index step = 0; step < states.cols(); ++step) {
    if (step > 0) gates.col(step) += net.recurrence * states.col(step - 1);
    if (net.cell == cell_kind::lstm) {
      run_lstm_step(*this, step);
    } else {
      states.col(step) = gates.col(step).array().tanh();
    }
    attention[step] = net.query.dot(states.col(step));
  }
  // Much smaller numbers would become subnormal, which is slow.
  attention = (attention.array() - attention.maxCoeff()).max(-20).exp();
  attention /= attention.sum();
  pooled = states * attention;
}

recurrent_pass::derivatives recurrent_pass::derive(const recurrent_network& net,
                                                   const Eigen::VectorXf& by_pooled) const {
  derivatives out{Eigen::MatrixXf(gates.rows(), gates.cols()),
                  Eigen::VectorXf::Zero(states.rows())};
  Eigen::VectorXf by_state = Eigen::VectorXf::Zero(states.rows());
  cell_values by_memory = cell_values::Zero();
  for (Eigen::Index step = states.cols(); step-- > 0;) {
    const float by_score = attention[step] * by_pooled.dot(states.col(step) - pooled);
    out.by_query += by_score * states.col(step);
    by_state += attention[step] * by_pooled + by_score * net.query;
    if (net.cell == cell_kind::lstm) {
      derive_lstm_step(*this, step, by_state.array(), by_memory, out.by_embedded);
    } else {
      out.by_embedded.col(step) = by_state.array() * (1 - states.col(step).array().square());
    }
    if (step > 0) by_state = net.recurrence.transpose().lazyProduct(out.by_embedded.col(step));
  }
  return out;
}

Eigen::MatrixXf recurrent_pass::by_recurrence(const Eigen::MatrixXf& by_embedded) const {
  Eigen::MatrixXf sum = Eigen::MatrixXf::Zero(by_embedded.rows(), cell_count);
  for (Eigen::Index step = 1; step < states.cols(); ++step)
    sum.noalias() += by_embedded.col(step) * states.col(step - 1).transpose();
  return sum;
}

}  // namespace troupe::classifier
