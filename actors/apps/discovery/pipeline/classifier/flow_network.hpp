#pragma once

#include <variant>

#include "actors/apps/discovery/pipeline/classifier/recurrent_network.hpp"
#include "actors/apps/discovery/pipeline/grammar/network.hpp"

namespace troupe::classifier {

/// The network of the grammar stage on the first bytes of a flow's first messages.
struct convolution {
  static constexpr std::uint32_t positions = 24;
  static constexpr std::size_t messages = 2;
  // Both halves of the byte, whether it fits the length, whether the transport is TCP, and the position.
  static constexpr std::uint32_t byte_inputs = 16 + 16 + 1;
  static constexpr std::uint32_t position_inputs = byte_inputs + 1 + positions;

  /// All weights are zero.
  [[nodiscard]] static grammar::network network_for(std::size_t labels);
  /// Returns `position_inputs` values for each position, each 0 or 1.
  [[nodiscard]] static std::vector<float> encode(const flow_opening& opening,
                                                 const segment& message);
  /// Returns the mean over the positions for each label.
  [[nodiscard]] static std::vector<float> pool(std::span<const float> outputs);
};

/// A neural network that names protocols in place of the ensemble.
struct flow_network {
  std::variant<grammar::network, recurrent_network> body;

  /// Returns the segments of an opening that it reads.
  [[nodiscard]] std::vector<segment> segments_of(const flow_opening& opening) const;
  /// Returns a score for each label, whose softmax is a probability. The opening must have a segment.
  [[nodiscard]] std::vector<float> scores(const flow_opening& opening) const;
  [[nodiscard]] std::vector<float> weights() const;
  /// `values` must have the size of `weights()`.
  void set_weights(std::span<const float> values);
};

/// Returns the other label with the highest score. The lead over it is what a network's confidence is
/// calibrated on. There must be two labels at least.
[[nodiscard]] std::size_t rival_of(std::span<const float> scores, std::size_t label);

}  // namespace troupe::classifier
