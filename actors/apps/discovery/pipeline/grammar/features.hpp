#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <span>

// The inputs and outputs of the networks are structures that consist of floats only, so that each
// has a name. An input is between 0 and 1. After any change to them, raise `grammar_model_layout` and
// train the model again.

namespace troupe::grammar {

template <class Features>
inline constexpr std::uint32_t feature_count = sizeof(Features) / sizeof(float);

template <class Features>
[[nodiscard]] std::span<const float> as_floats(std::span<const Features> rows) {
  return {reinterpret_cast<const float*>(rows.data()), rows.size() * feature_count<Features>};
}

/// A feature for big-endian and one for little-endian numbers.
using by_byte_order = std::array<float, 2>;

[[nodiscard]] constexpr float indicator(bool holds) { return holds ? 1.0F : 0.0F; }

/// Returns part / whole, and 0 if `whole` is 0.
[[nodiscard]] constexpr float fraction(auto part, auto whole) {
  return whole > 0 ? static_cast<float>(part) / static_cast<float>(whole) : 0;
}

/// Maps 0 to 0, and 2^bits and more to 1.
[[nodiscard]] float log_scale(auto value, float bits) {
  if (value == 0) return 0;  // This is the usual case, and a logarithm takes long.
  return std::min(1.0F, std::log2(1 + static_cast<float>(value)) / bits);
}

/// Maps 0 to 1, `half` to 1/2, and large distances to 0.
[[nodiscard]] constexpr float nearness(auto distance, float half) {
  return half / (half + static_cast<float>(distance));
}

}  // namespace troupe::grammar
