#pragma once

#include <algorithm>
#include <deque>

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Finds the offset from which a partition has the latest traffic, so that its next owner can rebuild the
/// windows. The present is the median of the latest times, so a wrong clock in a few records releases nothing.
class replay_window {
 public:
  static constexpr std::int64_t max_records = 1'000'000;
  static constexpr std::int64_t segment_records = 100;

  explicit replay_window(traffic_time length) : length_(length) {}

  void begin_record(std::int64_t offset) {
    if (!segments_.empty() && offset < segments_.back().offset)
      segments_.clear();  // The log was cut.
    if (!segments_.empty() && offset < segments_.back().offset + segment_records) return;
    auto sorted = latest_;
    std::ranges::sort(sorted);
    const traffic_time now = sorted[sorted.size() / 2];
    segments_.push_back({offset, now});
    while (segments_.front().latest < now - length_ ||
           offset - segments_.front().offset > max_records)
      segments_.pop_front();
  }

  // These two need a record before them.
  void add_time(traffic_time time) {
    latest_[count_++ % latest_.size()] = time;
    segments_.back().latest = std::max(segments_.back().latest, time);
  }
  [[nodiscard]] std::int64_t first_offset() const { return segments_.front().offset; }

 private:
  struct segment {
    std::int64_t offset;
    traffic_time latest;
  };

  traffic_time length_;
  std::deque<segment> segments_;
  std::array<traffic_time, 63> latest_{};
  std::size_t count_ = 0;
};

}  // namespace troupe::detection
