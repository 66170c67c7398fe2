#include "actors/modules/anomalies/fences.hpp"

#include <algorithm>

namespace troupe::anomalies {
namespace {

constexpr double edge_quantile = 0.95;

}  // namespace

void peak_history::add(float peak, std::size_t size) {
  std::size_t position = size;
  for (; position > 0 && peaks_[position - 1] > peak; --position) {
    peaks_[position] = peaks_[position - 1];
    blocks_[position] = blocks_[position - 1];
  }
  peaks_[position] = peak;
  blocks_[position] = static_cast<std::uint8_t>(size);
}

void peak_history::drop_oldest() {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < capacity; ++i) {
    if (blocks_[i] == 0) continue;
    peaks_[kept] = peaks_[i];
    blocks_[kept++] = static_cast<std::uint8_t>(blocks_[i] - 1);
  }
}

void peak_history::merge_pairs() {
  // In ascending order, the second peak of a pair is its higher one.
  std::array<bool, capacity / 2> is_seen{};
  std::size_t kept = 0;
  for (std::size_t i = 0; i < capacity; ++i) {
    const auto merged = static_cast<std::uint8_t>(blocks_[i] / 2);
    if (is_seen[merged]) {
      peaks_[kept] = peaks_[i];
      blocks_[kept++] = merged;
    }
    is_seen[merged] = true;
  }
}

float peak_history::quantile(double fraction, std::size_t size) const {
  const double position = fraction * static_cast<double>(size - 1);
  return peaks_[(static_cast<std::size_t>(2 * position) + 1) / 2];  // the nearest
}

void peak_history::transfer(state_archive& archive) {
  archive(peaks_, blocks_);
  archive.require(std::ranges::max(blocks_) < capacity);
}

void fence_set::learn(double time, const signal_values& values, double max_block_points) {
  for (std::size_t side = 0; side < side_count; ++side) {
    const auto value =
        static_cast<float>(side < signals::count ? values[side] : -values[side - signals::count]);
    fence& limit = fences_[side];
    limit.open_peak = filled_ == 0 ? value : std::max(limit.open_peak, value);
    if (!limit.is_beyond) limit.since = time;
    limit.is_beyond = value > limit.usual;
  }
  if (++filled_ >= block_points_) close_block(max_block_points);
}

void fence_set::close_block(double max_block_points) {
  if (blocks_ == peak_history::capacity && block_points_ < max_block_points) {
    for (peak_history& history : histories_) history.merge_pairs();
    blocks_ /= 2;
    block_points_ *= 2;
    return;  // The open block is half full now.
  }
  const bool is_full = blocks_ == peak_history::capacity;
  if (!is_full) ++blocks_;
  for (std::size_t side = 0; side < side_count; ++side) {
    peak_history& history = histories_[side];
    fence& limit = fences_[side];
    if (is_full) history.drop_oldest();
    history.add(limit.open_peak, blocks_ - 1);
    limit.edge = history.quantile(edge_quantile, blocks_);
    limit.usual = history.quantile(0.5, blocks_);
  }
  filled_ = 0;
  if (block_points_ > 2 * max_block_points) block_points_ /= 2;
}

void fence_set::transfer(state_archive& archive) {
  archive(block_points_, filled_, blocks_, fences_, histories_);
  archive.require(blocks_ <= peak_history::capacity && block_points_ >= 8);
}

}  // namespace troupe::anomalies
