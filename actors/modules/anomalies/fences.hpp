#pragma once

#include <array>
#include <cstdint>

#include "actors/modules/anomalies/state_archive.hpp"

namespace troupe::anomalies {

/// The numbers that are derived from each point. Those before `roughness` can be too high or too low,
/// and the others only too high.
namespace signals {
enum index : std::uint8_t {
  value,
  median_3,  // of the last three values
  mean_4,    // exponential, of this span
  mean_64,
  z_score,         // against the recent mean and variance
  residual,        // the value less its seasonal forecast
  scaled,          // the residual in units of the noise that is usual at this time of day
  scaled_3,        // its median of three
  scaled_16,       // its mean
  roughness,       // the mean change of the residual, in the same units
  repeats,         // equal values in a row
  distance,        // to the nearest known shape
  outlier_factor,  // that distance against those in its neighbourhood
  isolation,       // the score of the forest
};
inline constexpr std::size_t count = isolation + 1;
inline constexpr std::size_t two_sided = roughness;
}  // namespace signals

/// Stands for the value of a signal that is not computed. Its fence is then out of reach until the signal
/// has been computed for nearly all blocks, also for an older program that opens the state.
inline constexpr float unwatched = 1e30F;

using signal_values = std::array<double, signals::count>;

/// The peaks of one signal in its last blocks of points, in ascending order.
class peak_history {
 public:
  static constexpr std::size_t capacity = 48;

  /// Each function is told how many peaks there are, since all histories of a series have as many.
  void add(float peak, std::size_t size);
  void drop_oldest();
  /// Joins each two neighbouring blocks of a full history.
  void merge_pairs();
  [[nodiscard]] float quantile(double fraction, std::size_t size) const;

  void transfer(state_archive& archive);

 private:
  std::array<float, capacity> peaks_{};
  std::array<std::uint8_t, capacity> blocks_{};  // of each peak; 0 is the oldest
};

/// How far a signal goes in one direction. For the lower side, all values have their sign reversed.
struct fence {
  // Of 48 peaks it is the third highest, so that one incident does not hide the next.
  float edge = 0;
  float usual = 0;      // the median peak
  float open_peak = 0;  // of the block that is being filled
  double since = 0;     // the time from which the signal has been beyond `usual`
  bool is_beyond = false;

  void transfer(state_archive& archive) {
    float reserved = 0;  // Version 1 has a number here that nothing needs.
    archive(edge, usual, reserved, open_peak, since, is_beyond);
  }
};

/// The fences of all signals of a series. They rest on the extremes of blocks of points, and so assume
/// no distribution. Blocks begin with 8 points and double until they reach `max_block_points`; from then
/// on the oldest is forgotten. Blocks that are far too long for it are halved.
class fence_set {
 public:
  [[nodiscard]] const fence& upper(std::size_t index) const { return fences_[index]; }
  [[nodiscard]] const fence& lower(std::size_t index) const {
    return fences_[signals::count + index];
  }
  /// The distance between the edges, or from zero to the edge.
  [[nodiscard]] double width(std::size_t index) const {
    return double{upper(index).edge} + (index < signals::two_sided ? lower(index).edge : 0);
  }
  [[nodiscard]] std::uint32_t block_points() const { return block_points_; }

  void learn(double time, const signal_values& values, double max_block_points);
  void transfer(state_archive& archive);

 private:
  static constexpr std::size_t side_count = signals::count + signals::two_sided;

  void close_block(double max_block_points);

  std::uint32_t block_points_ = 8;
  std::uint32_t filled_ = 0;
  std::uint32_t blocks_ = 0;
  std::array<fence, side_count> fences_{};
  std::array<peak_history, side_count>
      histories_{};  // apart, since only the end of a block needs them
};

}  // namespace troupe::anomalies
