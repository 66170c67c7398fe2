#include "actors/discovery/pipeline/grammar/network.hpp"

#include <Eigen/Core>
#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <memory>
#include <utility>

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

/// Writes the derivative by the weights of one step into `gradient`. Returns the derivative by the
/// step's input, except for step 0.
MatrixXf derive_step(const network& net, std::uint32_t step, const matrix_view& input,
                     const MatrixXf& by_output, std::vector<float>& gradient) {
  Eigen::Map<MatrixXf> by_weights(&gradient[net.first_weight(step)], by_output.rows(),
                                  input.rows());
  by_weights.noalias() = by_output * input.transpose();
  const Eigen::VectorXf by_bias = by_output.rowwise().sum();
  std::copy_n(by_bias.data(), by_bias.size(), by_weights.data() + by_weights.size());
  if (step == 0) return {};
  return matrix_view(&net.weights[net.first_weight(step)], by_output.rows(), input.rows())
             .transpose() *
         by_output;
}

/// Calls `visit(left, right, count)` for each sequence: the `count` positions from `left` on are the
/// left neighbours, in this layer, of those from `right` on.
template <class Visit>
void for_each_neighbour(std::span<const std::uint32_t> lengths, std::uint32_t layer, Visit visit) {
  const Index dilation = Index{1} << layer % 5;
  Index begin = 0;
  for (const Index length : lengths) {
    if (length > dilation) visit(begin, begin + dilation, length - dilation);
    begin += length;
  }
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

using four_floats [[gnu::vector_size(16)]] = float;
using eight_floats [[gnu::vector_size(32)]] = float;

/// Computes W x + b of one step for each position. A run has few positions, for which a general product
/// of matrices would spend much of its time on rearranging W, and about half of all inputs are zero.
class sparse_step {
 public:
  sparse_step(const network& net, std::uint32_t step, std::span<const float> inputs,
              std::span<const std::uint32_t> lengths)
      : weights_(&net.weights[net.first_weight(step)]),
        rows_(step > net.layers ? net.outputs : net.channels),
        width_(step == 0 ? net.inputs : net.channels),
        taps_(step == 0 || step > net.layers ? 1 : 3),
        terms_(std::make_unique_for_overwrite<term[]>(inputs.size())),
        sources_(inputs.size() / width_ * taps_) {
    auto* end = terms_.get();
    for (std::size_t position = 0; position * width_ < inputs.size(); ++position) {
      const auto* begin = end;
      std::uint32_t first_weight = 0;
      for (const auto value : inputs.subspan(position * width_, width_)) {
        *end = {std::exchange(first_weight, first_weight + rows_), value};
        end += std::bit_cast<std::uint32_t>(value) != 0 ? 1 : 0;
      }
      sources_[position * taps_ + taps_ / 2] = {begin, end};
    }
    if (taps_ == 1) return;
    for_each_neighbour(lengths, step - 1, [&](Index left, Index right, Index count) {
      for (Index i = 0; i < count; ++i) {
        auto* of_left = sources_.data() + 3 * (left + i);
        auto* of_right = sources_.data() + 3 * (right + i);
        of_left[2] = of_right[1];
        of_right[0] = of_left[1];
      }
    });
  }

  [[nodiscard]] std::vector<float> outputs() const {
    std::vector<float> values(sources_.size() / taps_ * rows_);
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx2")) {
      multiply_by_avx2(values.data());
      return values;
    }
#endif
    multiply<four_floats>(values.data());
    return values;
  }

 private:
  /// An input that is not zero, and where its column begins among the weights of a tap.
  struct term {
    std::uint32_t first_weight;
    float value;
  };

  /// Computes `Rows` rows from `first_row` on. Their sums stay in registers of the type `Lanes`.
  template <class Lanes, std::size_t Rows>
  [[gnu::always_inline]] void multiply_rows(std::size_t position, std::size_t first_row,
                                            float* outputs) const {
    constexpr auto lanes = sizeof(Lanes) / sizeof(float);
    const std::size_t weights_per_tap = std::size_t{width_} * rows_;
    std::array<Lanes, Rows / lanes> sums{};
    const auto add = [&sums](const float* column, float value) __attribute__((always_inline)) {
#pragma GCC unroll 10
      for (std::size_t i = 0; i < Rows / lanes; ++i) {
        Lanes part;
        std::memcpy(&part, column + i * lanes, sizeof part);
        sums[i] += part * value;
      }
    };
    add(weights_ + taps_ * weights_per_tap + first_row, 1);
    for (std::size_t tap = 0; tap < taps_; ++tap) {
      const auto* weights = weights_ + tap * weights_per_tap + first_row;
      for (const auto& input : sources_[position * taps_ + tap])
        add(weights + input.first_weight, input.value);
    }
    std::memcpy(outputs + position * rows_ + first_row, sums.data(), sizeof sums);
  }

  template <class Lanes>
  [[gnu::always_inline]] void multiply(float* outputs) const {
    for (std::size_t position = 0; position * taps_ < sources_.size(); ++position) {
      std::size_t row = 0;
      for (; row + 40 <= rows_; row += 40) multiply_rows<Lanes, 40>(position, row, outputs);
      for (; row + 32 <= rows_; row += 32) multiply_rows<Lanes, 32>(position, row, outputs);
      for (; row + 16 <= rows_; row += 16) multiply_rows<Lanes, 16>(position, row, outputs);
      for (; row < rows_; ++row) multiply_rows<float, 1>(position, row, outputs);
    }
  }

#ifdef __x86_64__
  /// Each sum has the same operations in the same order as without AVX2, so the results are the same.
  [[gnu::target("avx2")]] void multiply_by_avx2(float* outputs) const {
    multiply<eight_floats>(outputs);
  }
#endif

  const float* weights_;
  std::uint32_t rows_;
  std::uint32_t width_;  // the inputs of one position
  std::uint32_t
      taps_;  // the positions that an output depends on: its own, and in a layer two neighbours
  std::unique_ptr<term[]> terms_;
  std::vector<std::span<const term>> sources_;  // by position and tap; empty outside of a sequence
};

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
  hidden_.push_back(sparse_step(net, 0, inputs, lengths).outputs());
  for (auto& value : hidden_.back()) value = std::max(value, 0.0F);
  for (std::uint32_t layer = 0; layer < net.layers; ++layer) {
    const auto& before = hidden_.back();
    auto after = sparse_step(net, layer + 1, before, lengths).outputs();
    for (std::size_t i = 0; i < after.size(); ++i)
      after[i] = std::max(before[i] + after[i], before[i]);
    hidden_.push_back(std::move(after));
  }
  outputs_ = sparse_step(net, net.layers + 1, hidden_.back(), lengths).outputs();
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
