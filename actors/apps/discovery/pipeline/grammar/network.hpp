#pragma once

#include <cmath>
#include <cstdint>
#include <span>
#include <vector>

namespace troupe::grammar {

/// A small convolutional network over a sequence of positions, such as the columns of a body:
///
///   h = relu(W x + b)                      each position by itself, `inputs` -> `channels`
///   h = h + relu(W [h-d, h, h+d] + b)      `layers` times, for d = 1, 2, 4, 8, 16, 1, ...
///   y = W h + b                            `channels` -> `outputs`, log-odds
///
/// h is zero outside of the sequence. The dilation d is from Yu and Koltun, ICLR 2016.
struct network {
  std::uint32_t inputs = 0;
  std::uint32_t channels = 0;
  std::uint32_t layers = 0;
  std::uint32_t outputs = 0;
  std::vector<float> weights = {};  // for each of the steps above: W column by column, then b

  /// Returns the index of the first weight of a step. Step 0 is the input, step `layers + 1` the
  /// output, and step `layers + 2` gives the number of weights.
  [[nodiscard]] std::size_t first_weight(std::uint32_t step) const;
  [[nodiscard]] std::size_t weight_count() const { return first_weight(layers + 2); }

  friend bool operator==(const network&, const network&) = default;
};

/// One run of a network over sequences that stand one after the other. `inputs` has
/// `network::inputs` values for each position, and `lengths` the positions of each sequence. All
/// arguments must outlive the pass.
class network_pass {
 public:
  network_pass(const network& net, std::span<const float> inputs,
               std::span<const std::uint32_t> lengths);

  /// `network::outputs` values for each position.
  [[nodiscard]] const std::vector<float>& outputs() const { return outputs_; }

  /// Returns the derivative of a loss by each weight, from its derivative by each output.
  [[nodiscard]] std::vector<float> gradient(std::span<const float> output_gradient) const;

 private:
  const network& net_;
  std::span<const float> inputs_;
  std::span<const std::uint32_t> lengths_;
  std::vector<std::vector<float>> hidden_;  // h after the input step and after each layer
  std::vector<float> outputs_;
};

[[nodiscard]] inline float probability_of(float log_odds) { return 1 / (1 + std::exp(-log_odds)); }

}  // namespace troupe::grammar
