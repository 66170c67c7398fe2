#include "actors/apps/discovery/pipeline/grammar/network.hpp"

#include <Eigen/Core>

#include <algorithm>

#include "actors/apps/discovery/pipeline/grammar/matrix_product.hpp"

namespace troupe::grammar {

namespace {

using Eigen::Index;
using Eigen::MatrixXf;
using matrix_view = Eigen::Map<const MatrixXf>;

matrix_view view_of(std::span<const float> values, Index rows) {
  return {values.data(), rows, std::ssize(values) / rows};
}
matrix_view view_of(const MatrixXf& matrix) {
  return {matrix.data(), matrix.rows(), matrix.cols()};
}

Index rows_of(const network& net, std::uint32_t step) {
  return step > net.layers ? net.outputs : net.channels;
}

/// Returns W of a step whose input has `width` values for each position.
matrix_view weights_of(const network& net, std::uint32_t step, Index width) {
  return {&net.weights[net.first_weight(step)], rows_of(net, step), width};
}

/// Returns b of a step. It is stored behind W.
Eigen::Map<const Eigen::VectorXf> bias_of(const matrix_view& weights) {
  return {weights.data() + weights.size(), weights.rows()};
}

/// Returns relu(W x + b) of the input step.
std::vector<float> apply_input_step(const network& net, const matrix_view& input) {
  const auto weights = weights_of(net, 0, input.rows());
  const auto products = stacked_products(weights, input);
  std::vector<float> values(static_cast<std::size_t>(products.size()));
  Eigen::Map<MatrixXf> output(values.data(), products.rows(), products.cols());
  for (Index i = 0; i < output.cols(); ++i)
    output.col(i) = (bias_of(weights) + products.col(i)).cwiseMax(0.0F);
  return values;
}

/// Returns W h + b of the output step.
std::vector<float> apply_output_step(const network& net, const matrix_view& hidden) {
  const auto weights = weights_of(net, net.layers + 1, hidden.rows());
  std::vector<float> values(static_cast<std::size_t>(weights.rows() * hidden.cols()));
  Eigen::Map<MatrixXf> output(values.data(), weights.rows(), hidden.cols());
  output.colwise() = bias_of(weights);
  add_product(output, weights, strided(hidden));
  return values;
}

Index dilation_of(std::uint32_t layer) { return Index{1} << layer % 5; }

/// Writes the derivative by the weights of one step into the zeros of `gradient`. Returns the derivative by the
/// step's input, except for step 0.
MatrixXf derive_step(const network& net, std::uint32_t step, const matrix_view& input,
                     const MatrixXf& by_output, std::vector<float>& gradient) {
  Eigen::Map<MatrixXf> by_weights(&gradient[net.first_weight(step)], by_output.rows(),
                                  input.rows());
  add_product(by_weights, by_output, strided(input.transpose()));
  const Eigen::VectorXf by_bias = by_output.rowwise().sum();
  std::copy_n(by_bias.data(), by_bias.size(), by_weights.data() + by_weights.size());
  if (step == 0) return {};
  const MatrixXf transposed = weights_of(net, step, input.rows()).transpose();
  MatrixXf by_input = MatrixXf::Zero(input.rows(), input.cols());
  add_product(by_input, transposed, strided(by_output));
  return by_input;
}

/// Calls `visit(left, right, count)` for each sequence: the `count` positions from `left` on are the
/// left neighbours, in this layer, of those from `right` on.
template <class Visit>
void for_each_neighbour(std::span<const std::uint32_t> lengths, std::uint32_t layer, Visit visit) {
  const auto dilation = dilation_of(layer);
  Index begin = 0;
  for (const Index length : lengths) {
    if (length > dilation) visit(begin, begin + dilation, length - dilation);
    begin += length;
  }
}

/// Returns h + relu(W [h-d, h, h+d] + b) of a layer.
std::vector<float> apply_layer(const network& net, std::uint32_t layer, const matrix_view& hidden,
                               std::span<const std::uint32_t> lengths) {
  const auto channels = hidden.rows();
  const auto dilation = dilation_of(layer);
  const auto weights = weights_of(net, layer + 1, 3 * channels);
  const auto products = stacked_products(weights, hidden);
  const float* bias = bias_of(weights).data();
  const Eigen::VectorXf zeros = Eigen::VectorXf::Zero(channels);
  std::vector<float> values(static_cast<std::size_t>(hidden.size()));
  Eigen::Map<MatrixXf> output(values.data(), channels, hidden.cols());
  Index begin = 0;
  for (const Index length : lengths) {
    const auto product = [&](Index block, Index position) {
      const bool is_inside = position >= begin && position < begin + length;
      return is_inside ? &products(block * channels, position) : zeros.data();
    };
    for (Index i = begin; i < begin + length; ++i) {
      const float* left = product(0, i - dilation);
      const float* own = product(1, i);
      const float* right = product(2, i + dilation);
      for (Index row = 0; row < channels; ++row) {
        const float before = hidden(row, i);
        output(row, i) = std::max(before + (bias[row] + own[row] + left[row] + right[row]), before);
      }
    }
    begin += length;
  }
  return values;
}

MatrixXf stack_neighbours(const matrix_view& hidden, std::span<const std::uint32_t> lengths,
                          std::uint32_t layer) {
  const auto channels = hidden.rows();
  MatrixXf stacked = MatrixXf::Zero(3 * channels, hidden.cols());
  stacked.middleRows(channels, channels) = hidden;
  for_each_neighbour(lengths, layer, [&](Index left, Index right, Index count) {
    stacked.block(0, right, channels, count) = hidden.middleCols(left, count);
    stacked.block(2 * channels, left, channels, count) = hidden.middleCols(right, count);
  });
  return stacked;
}

}  // namespace

std::size_t network::first_weight(std::uint32_t step) const {
  if (step == 0) return 0;
  const std::size_t width = channels;
  return width * (inputs + 1) + std::min(step - 1, layers) * width * (3 * width + 1) +
         (step > layers + 1 ? outputs * (width + 1) : 0);
}

network_pass::network_pass(const network& net, std::span<const float> inputs,
                           std::span<const std::uint32_t> lengths)
    : net_(net), inputs_(inputs), lengths_(lengths) {
  hidden_.reserve(net.layers + std::size_t{1});
  hidden_.push_back(apply_input_step(net, view_of(inputs, net.inputs)));
  for (std::uint32_t layer = 0; layer < net.layers; ++layer)
    hidden_.push_back(apply_layer(net, layer, view_of(hidden_.back(), net.channels), lengths));
  outputs_ = apply_output_step(net, view_of(hidden_.back(), net.channels));
}

std::vector<float> network_pass::gradient(std::span<const float> output_gradient) const {
  const Index channels = net_.channels;
  std::vector<float> gradient(net_.weights.size());
  MatrixXf by_hidden = derive_step(net_, net_.layers + 1, view_of(hidden_.back(), channels),
                                   view_of(output_gradient, net_.outputs), gradient);
  for (auto layer = net_.layers; layer-- > 0;) {
    const auto before = view_of(hidden_[layer], channels);
    const MatrixXf by_sum =
        (view_of(hidden_[layer + 1], channels).array() > before.array()).cast<float>() *
        by_hidden.array();
    const auto by_stack = derive_step(
        net_, layer + 1, view_of(stack_neighbours(before, lengths_, layer)), by_sum, gradient);
    by_hidden += by_stack.middleRows(channels, channels);
    for_each_neighbour(lengths_, layer, [&](Index left, Index right, Index count) {
      by_hidden.middleCols(left, count) += by_stack.block(0, right, channels, count);
      by_hidden.middleCols(right, count) += by_stack.block(2 * channels, left, channels, count);
    });
  }
  by_hidden.array() *= (view_of(hidden_.front(), channels).array() > 0).cast<float>();
  derive_step(net_, 0, view_of(inputs_, net_.inputs), by_hidden, gradient);
  return gradient;
}

}  // namespace troupe::grammar
