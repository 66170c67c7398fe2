#include "actors/apps/explanation/integrated_gradients.hpp"

#include "actors/apps/discovery/pipeline/grammar/matrix_product.hpp"

namespace troupe::explanation {
namespace {

using Eigen::Index;
using Eigen::MatrixXf;
using grammar::add_product;
using grammar::strided;

// Returns W of a step, with b as its last column.
Eigen::Map<const MatrixXf> step_weights(const grammar::network& net, std::uint32_t step) {
  const Index rows = step > net.layers ? net.outputs : net.channels;
  const auto size = static_cast<Index>(net.first_weight(step + 1) - net.first_weight(step));
  return {&net.weights[net.first_weight(step)], rows, size / rows};
}

MatrixXf product_of(const Eigen::Ref<const MatrixXf>& left, const MatrixXf& right) {
  MatrixXf out = MatrixXf::Zero(left.rows(), right.cols());
  add_product(out, left, strided(right));
  return out;
}

// Adds `weights` times the column of `values` that is `shift` further right to each column of `sums`.
void add_shifted(MatrixXf& sums, const Eigen::Ref<const MatrixXf>& weights, const MatrixXf& values,
                 Index shift) {
  const Index count = sums.cols() - std::abs(shift);
  if (count <= 0) return;
  add_product(sums.middleCols(std::max<Index>(-shift, 0), count), weights,
              strided(values.middleCols(std::max<Index>(shift, 0), count)));
}

Index neighbour_of(std::uint32_t layer, Index block) { return (block - 1) * (1L << layer % 5); }

}  // namespace

network_line::network_line(const grammar::network& net, const MatrixXf& baseline,
                           const MatrixXf& input, Index steps)
    : net_(net), distance_(input - baseline), steps_(steps) {
  const Index points = steps + 1;
  const Index channels = net.channels;
  const auto first = step_weights(net, 0);
  const MatrixXf start = product_of(first.leftCols(net.inputs), baseline);
  const MatrixXf change = product_of(first.leftCols(net.inputs), distance_);
  MatrixXf sums(channels, input.cols() * points);
  for (Index column = 0; column < sums.cols(); ++column) {
    const float fraction = static_cast<float>(column % points) / static_cast<float>(steps);
    sums.col(column) =
        first.col(net.inputs) + start.col(column / points) + fraction * change.col(column / points);
  }
  MatrixXf state = MatrixXf::Zero(channels, sums.cols());
  add_layer(sums, state);
  transposed_.emplace_back(first.leftCols(net.inputs).transpose());
  for (std::uint32_t layer = 0; layer < net.layers; ++layer) {
    const auto weights = step_weights(net, layer + 1);
    sums.colwise() = weights.col(3 * channels);
    for (Index block = 0; block < 3; ++block) {
      add_shifted(sums, weights.middleCols(block * channels, channels), state,
                  neighbour_of(layer, block) * points);
    }
    add_layer(sums, state);
    transposed_.emplace_back(weights.leftCols(3 * channels).transpose());
  }
  baseline_state_.resize(channels, input.cols());
  for (Index position = 0; position < input.cols(); ++position)
    baseline_state_.col(position) = state.col(position * points);
}

void network_line::add_layer(const MatrixXf& sums, MatrixXf& state) {
  state += sums.cwiseMax(0.0F);
  MatrixXf& slopes = slopes_.emplace_back(sums.rows(), distance_.cols() * steps_);
  MatrixXf& last = states_.emplace_back(sums.rows(), distance_.cols());
  for (Index position = 0; position < distance_.cols(); ++position) {
    const Index begin = position * (steps_ + 1);
    const auto from = sums.middleCols(begin, steps_).array();
    const auto to = sums.middleCols(begin + 1, steps_).array();
    // This is the fraction of the step in which the sum is positive.
    slopes.middleCols(position * steps_, steps_) =
        (from.max(0.0F) + to.max(0.0F)) / (from.abs() + to.abs() + 1e-30F);
    last.col(position) = state.col(begin + steps_);
  }
}

MatrixXf network_line::mean_gradient(const MatrixXf& weights) const {
  const Index channels = net_.channels;
  MatrixXf by_position =
      product_of(step_weights(net_, net_.layers + 1).leftCols(channels).transpose(), weights);
  MatrixXf by_state(channels, weights.cols() * steps_);
  for (Index column = 0; column < by_state.cols(); ++column)
    by_state.col(column) = by_position.col(column / steps_);
  for (std::uint32_t layer = net_.layers; layer-- > 0;) {
    const MatrixXf by_sums = by_state.cwiseProduct(slopes_[layer + 1]);
    for (Index block = 0; block < 3; ++block) {
      add_shifted(by_state, transposed_[layer + 1].middleRows(block * channels, channels), by_sums,
                  -neighbour_of(layer, block) * steps_);
    }
  }
  by_position.setZero();
  for (Index column = 0; column < by_state.cols(); ++column)
    by_position.col(column / steps_) += by_state.col(column).cwiseProduct(slopes_[0].col(column));
  return product_of(transposed_[0], by_position / static_cast<float>(steps_));
}

attribution network_line::attribute(const MatrixXf& weights) const {
  const auto last = step_weights(net_, net_.layers + 1);
  const MatrixXf by_state = product_of(last.leftCols(net_.channels).transpose(), weights);
  const double bias = last.col(net_.channels).dot(weights.rowwise().sum());
  const auto output_of = [&](const MatrixXf& state) {
    return bias + by_state.cwiseProduct(state).sum();
  };
  attribution out{.expected = output_of(baseline_state_),
                  .value = output_of(states_.back()),
                  .inputs = mean_gradient(weights).cwiseProduct(distance_)};
  for (const MatrixXf& state : states_) out.layers.push_back(output_of(state));
  return out;
}

// Simpson's rule, from two trapezoid sums.
MatrixXf mean_gradient(const classifier::recurrent_network& net, const MatrixXf& embedded,
                       const Eigen::VectorXf& by_pooled) {
  const auto gradient_at = [&](float fraction) {
    return classifier::recurrent_pass(net, fraction * embedded).derive(net, by_pooled).by_embedded;
  };
  const float difference = by_pooled.dot(classifier::recurrent_pass(net, embedded).pooled);
  MatrixXf coarse = (gradient_at(0) + gradient_at(1)) / 2;
  for (int steps = 2;; steps *= 2) {
    const float width = 1 / static_cast<float>(steps);
    MatrixXf fine = coarse / 2;
    for (int step = 1; step < steps; step += 2)
      fine += width * gradient_at(width * static_cast<float>(step));
    MatrixXf mean = (4 * fine - coarse) / 3;
    const float gap = std::abs(mean.cwiseProduct(embedded).sum() - difference);
    if (steps >= 512 || (steps >= 16 && gap <= 1e-4F * std::abs(difference))) return mean;
    coarse = std::move(fine);
  }
}

}  // namespace troupe::explanation
