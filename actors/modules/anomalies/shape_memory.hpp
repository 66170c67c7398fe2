#pragma once

#include <array>
#include <cstdint>

#include "actors/modules/anomalies/isolation_tree.hpp"
#include "actors/modules/anomalies/state_archive.hpp"

namespace troupe::anomalies {

/// A point with its surroundings: the value, the one before, two means, and the roughness.
using shape = std::array<float, 5>;

struct novelty {
  double distance = 0;            // to the nearest remembered shape
  double neighbour_distance = 0;  // from that shape to its own nearest, when it was taken in
  double isolation = 0;           // the score of the forest, from 0 to 1
};

/// Remembers the shapes that a series has shown, for the local outlier factor and the isolation forest. Of
/// each stretch of points it keeps the most novel one, so that rare but recurring shapes are known.
class shape_memory {
 public:
  /// Compares a shape with the memory, and then learns it. `stretch` is the number of points for which
  /// one shape is kept.
  novelty push(const shape& current, std::uint32_t stretch);

  void transfer(state_archive& archive);

 private:
  static constexpr std::size_t capacity = 96;
  static constexpr std::size_t sample_size = 32;

  [[nodiscard]] novelty compare(const shape& current) const;
  void keep_candidate();
  void grow_tree(std::size_t index);

  std::uint64_t kept_ = 0;
  std::uint32_t waited_ = 0;
  float candidate_distance_ = 0;
  shape candidate_{};
  shape min_{};  // the box around all remembered shapes
  shape max_{};
  std::array<std::array<float, capacity>, std::tuple_size_v<shape>> coordinates_{};
  std::array<float, capacity> distances_{};
  std::array<isolation_tree<5>, 8> trees_{};
};

}  // namespace troupe::anomalies
