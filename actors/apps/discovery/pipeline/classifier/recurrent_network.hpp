#pragma once

#include <Eigen/Core>

#include "actors/apps/discovery/pipeline/classifier/opening.hpp"

namespace troupe::classifier {

/// A recurrent network (Elman, 1990) with one step for each packet, and attention over the steps:
///
///   state[t] = tanh(embeddings of the symbols of packet t + recurrence * state[t - 1])
///   attention = softmax over t of (query . state[t])
///   scores = output * sum of (attention[t] * state[t])
struct recurrent_network {
  static constexpr Eigen::Index state_size = 64;
  static constexpr Eigen::Index symbols_per_packet = 24;

  /// All weights are zero.
  explicit recurrent_network(std::size_t labels)
      : output(Eigen::MatrixXf::Zero(static_cast<Eigen::Index>(labels), state_size)) {}

  Eigen::MatrixXf embedding = Eigen::MatrixXf::Zero(state_size, 256 * symbols_per_packet);
  Eigen::MatrixXf recurrence = Eigen::MatrixXf::Zero(state_size, state_size);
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

  Eigen::MatrixXf states;
  Eigen::VectorXf attention;
  Eigen::VectorXf pooled;
};

}  // namespace troupe::classifier
