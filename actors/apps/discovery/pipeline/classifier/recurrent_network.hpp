#pragma once

#include <Eigen/Core>

#include "actors/apps/discovery/pipeline/classifier/opening.hpp"

namespace troupe::classifier {

enum class cell_kind : std::uint8_t {
  lstm,
  elman,  // is not trained, but files of layout 3 have it
};

/// A recurrent network with one step for each packet, and attention over the steps:
///
///   sums[t] = embeddings of the symbols of packet t + recurrence * state[t - 1]
///   attention = softmax over t of (query . state[t])
///   scores = output * sum of (attention[t] * state[t])
///
/// An LSTM cell with a forget gate divides the sums into four parts, i, f, o and g:
///
///   memory[t] = sigmoid(f + 1) * memory[t - 1] + sigmoid(i) * tanh(g)
///   state[t] = sigmoid(o) * tanh(memory[t])
///
/// The state of an Elman cell is tanh(sums[t]). The embedding of the transport serves as the bias. So without
/// symbols all scores are zero, which explanations rely on.
struct recurrent_network {
  static constexpr Eigen::Index state_size = 64;
  static constexpr Eigen::Index symbols_per_packet = 24;

  /// All weights are zero.
  explicit recurrent_network(std::size_t labels, cell_kind kind = cell_kind::lstm);

  cell_kind cell;
  Eigen::MatrixXf embedding;
  Eigen::MatrixXf recurrence;
  Eigen::VectorXf query = Eigen::VectorXf::Zero(state_size);
  Eigen::MatrixXf output;
};

/// A symbol is a value at a position, and a column of the embedding. The first bytes follow these positions.
inline constexpr std::array<std::string_view, 4> packet_symbols{"transport", "direction",
                                                                "rough size", "size"};
using symbol_list = std::vector<Eigen::Index>;

[[nodiscard]] std::vector<symbol_list> symbols_of(const flow_opening& opening);

/// Returns the sum of the embeddings of each packet as a column.
[[nodiscard]] Eigen::MatrixXf embed(const recurrent_network& net,
                                    std::span<const symbol_list> packets);

/// One run over at least one packet.
struct recurrent_pass {
  struct derivatives {
    Eigen::MatrixXf by_embedded;
    Eigen::VectorXf by_query;
  };

  recurrent_pass(const recurrent_network& net, Eigen::MatrixXf embedded);

  /// Returns the derivatives of a function, from its derivative by `pooled`.
  [[nodiscard]] derivatives derive(const recurrent_network& net,
                                   const Eigen::VectorXf& by_pooled) const;

  /// Returns the derivative of that function by the network's `recurrence`.
  [[nodiscard]] Eigen::MatrixXf by_recurrence(const Eigen::MatrixXf& by_embedded) const;

  Eigen::MatrixXf gates;     // of LSTM cells: the four parts of the sums, after sigmoid or tanh
  Eigen::MatrixXf memories;  // of LSTM cells; column t + 1 is that of step t, and the first is zero
  Eigen::MatrixXf states;
  Eigen::VectorXf attention;
  Eigen::VectorXf pooled;
};

}  // namespace troupe::classifier
