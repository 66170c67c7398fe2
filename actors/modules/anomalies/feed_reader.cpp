#include "actors/modules/anomalies/feed_reader.hpp"

#include <algorithm>
#include <cmath>
#include <span>
#include <utility>

namespace troupe::anomalies {
namespace {

constexpr double max_magnitude = 1e18;  // Squares of differences still fit into single precision.
constexpr double max_time = 1e12;
constexpr double min_step = 1e-6;
constexpr std::uint32_t max_backward_points = 16;
constexpr std::uint64_t points_to_guess = 48;

}  // namespace

std::optional<sample> feed_reader::read(double time, double value) {
  if (!(std::abs(value) <= max_magnitude) || !(std::abs(time) <= max_time)) return std::nullopt;
  const double gap = points_ > 0 ? time - last_time_ : 0;
  if (gap < 0 && ++backward_points_ <= max_backward_points) return std::nullopt;
  if (is_counter_ && points_ > 0 && gap == 0) return std::nullopt;
  backward_points_ = 0;
  if (gap > 0) track_step(gap);
  if (++points_ > 1 && kind_ == series_kind::automatic) guess_kind(value);
  is_whole_ = is_whole_ && value == std::floor(value);
  last_time_ = time;
  const double increase = value - std::exchange(last_value_, value);
  const double grain = is_whole_ ? 1 : 0;
  if (!is_counter_) return sample{.time = time, .value = value, .step = step_, .grain = grain};
  if (increase < 0 || gap <= 0 || gap > 3 * step_) return std::nullopt;
  return sample{.time = time,
                .value = std::min(increase / gap, max_magnitude),
                .step = step_,
                .grain = grain / step_};
}

// The median of the last gaps, with two digits, so that the jitter of a timer does not show in it.
void feed_reader::track_step(double gap) {
  gaps_[gap_count_++ % gaps_.size()] = std::max(gap, min_step);
  if (gap == step_ || (gap_count_ > gaps_.size() && gap_count_ % 8 != 0)) return;
  auto sorted = gaps_;
  const std::span known(sorted.data(), std::min<std::uint64_t>(gap_count_, sorted.size()));
  std::ranges::sort(known);
  const double median = known[(known.size() - 1) / 2];
  const double unit = std::pow(10.0, std::floor(std::log10(median) + 0.05) - 1);
  step_ = std::round(median / unit) * unit;
}

// A counter never falls, except far down at a reset. A smooth gauge may rise for as long, so a guessed
// counter is a gauge again once it keeps falling.
void feed_reader::guess_kind(double value) {
  if (points_ > points_to_guess && !is_counter_) return;
  const bool is_reset = value >= 0 && value < last_value_ / 2;
  if (value > last_value_) ++rises_;
  if (is_reset) ++resets_;
  if (value < 0 || (value < last_value_ && !is_reset)) ++falls_;
  if (points_ == points_to_guess) is_counter_ = falls_ == 0 && rises_ >= 4 + 12 * resets_;
  if (is_counter_ && falls_ >= 3 + rises_ / 64) is_counter_ = false;
}

void feed_reader::transfer(state_archive& archive) {
  auto kind = static_cast<std::uint8_t>(kind_);
  archive(kind, is_counter_, is_whole_, points_, gap_count_, backward_points_, rises_, falls_,
          resets_, last_time_, last_value_, step_, gaps_);
  archive.require(kind == static_cast<std::uint8_t>(kind_) && step_ > 0);
}

}  // namespace troupe::anomalies
