#pragma once

#include "actors/apps/discovery/pipeline/classifier/recurrent_network.hpp"
#include "actors/apps/discovery/pipeline/grammar/network.hpp"

// Integrated gradients (Sundararajan, Taly and Yan, 2017): the part of an input is its distance from a
// baseline, times the mean gradient on the straight line between the two.

namespace troupe::explanation {

/// The parts of one weighted sum of the outputs of a network.
struct attribution {
  double expected = 0;              // at the baseline
  double value = 0;                 // at the input
  Eigen::MatrixXf inputs = {};      // a column for each position
  std::vector<double> layers = {};  // what the output step would make of each layer's state
};

/// The line from a baseline to the input of a convolutional network, for one sequence. The gradient jumps
/// thousands of times on it, so that sampling it would take hundreds of steps. Instead each relu gets its mean
/// slope within a step. The parts then add up for any number of steps, and more steps refine their split.
class network_line {
 public:
  /// Both matrices have a column for each position. The network must outlive the line.
  network_line(const grammar::network& net, const Eigen::MatrixXf& baseline,
               const Eigen::MatrixXf& input, Eigen::Index steps = 8);

  /// `weights` has a row for each output, and a column for each position.
  [[nodiscard]] attribution attribute(const Eigen::MatrixXf& weights) const;
  /// Returns the mean derivative of that sum by each input.
  [[nodiscard]] Eigen::MatrixXf mean_gradient(const Eigen::MatrixXf& weights) const;

 private:
  void add_layer(const Eigen::MatrixXf& sums, Eigen::MatrixXf& state);

  const grammar::network& net_;
  Eigen::MatrixXf distance_;
  Eigen::Index steps_;
  // These have one matrix for each layer, beginning with the input step.
  std::vector<Eigen::MatrixXf> slopes_;  // a column for each step of each position
  std::vector<Eigen::MatrixXf> states_;  // at the input
  std::vector<Eigen::MatrixXf> transposed_;
  Eigen::MatrixXf baseline_state_;
};

/// Returns the mean derivative of `by_pooled . pooled` by the embedded packets, on the line from zero. It
/// doubles the steps until the parts add up within 0.01 %, or there are 512.
[[nodiscard]] Eigen::MatrixXf mean_gradient(const classifier::recurrent_network& net,
                                            const Eigen::MatrixXf& embedded,
                                            const Eigen::VectorXf& by_pooled);

}  // namespace troupe::explanation
