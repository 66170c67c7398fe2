#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>

namespace troupe::cluster {

/// Converts between the monotonic clock of a node and times since 1970, which the store and other nodes get.
///
/// A *scale* is one offset between the two. A correction begins a new scale, and each time that leaves the node
/// names its scale. So a correction moves no timer of this node, or of a peer whose scale it has heard of.
/// Times of unknown scales are read with the *cautious* offset, the lowest that may be right, so that none comes early.
/// `clock_vote` decides about corrections.
class wall_clock {
 public:
  /// Clocks that differ by less agree.
  static constexpr duration tolerance = std::chrono::seconds(1);
  static constexpr std::size_t max_scales = 4096;

  /// `offset` plus a monotonic time is the time since 1970. `scale` must differ between all starts of all nodes.
  explicit wall_clock(duration offset = {}, std::uint64_t scale = 1)
      : offset_(offset), cautious_(offset), scale_(scale) {}

  /// Returns whether that is a change. A new `offset` begins a new scale.
  bool correct(duration offset, duration cautious);
  /// Notes the scale of a peer.
  void learn(std::uint64_t scale, duration offset);

  [[nodiscard]] std::int64_t time_ms(time_point time) const {
    return std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch() + offset_).count();
  }
  /// Times are limited to a century before and after `now`.
  [[nodiscard]] time_point local_time(std::int64_t time_ms, std::uint64_t scale,
                                      time_point now) const;
  /// The same time on the current scale.
  [[nodiscard]] std::int64_t convert(std::int64_t time_ms, std::uint64_t scale) const;

  [[nodiscard]] bool knows(std::uint64_t scale) const {
    return scale == scale_ || others_.contains(scale);
  }
  /// Whether a node that does not know the scale would misread its times.
  [[nodiscard]] bool is_outdated(std::uint64_t scale) const {
    return knows(scale) && std::chrono::abs(offset_of(scale) - offset_) > tolerance;
  }

  [[nodiscard]] bool knows_outdated_scale() const;

  [[nodiscard]] duration offset() const noexcept { return offset_; }
  [[nodiscard]] duration cautious_offset() const noexcept { return cautious_; }
  [[nodiscard]] std::uint64_t scale() const noexcept { return scale_; }
  /// Grows with each correction.
  [[nodiscard]] std::uint64_t revision() const noexcept { return revision_; }

 private:
  [[nodiscard]] duration offset_of(std::uint64_t scale) const;

  duration offset_;
  duration cautious_;
  std::uint64_t scale_;
  std::uint64_t revision_ = 0;
  std::map<std::uint64_t, duration> others_;
  std::deque<std::uint64_t> by_age_;  // of those
};

}  // namespace troupe::cluster
