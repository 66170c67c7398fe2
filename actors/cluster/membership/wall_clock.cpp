#include "actors/cluster/membership/wall_clock.hpp"

#include <troupe/time_limit.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

// A peer's offset is only as exact as the link is quick.
constexpr duration link_noise = std::chrono::milliseconds(100);

}  // namespace

bool wall_clock::correct(duration offset, duration cautious) {
  if (offset == offset_ && cautious == cautious_) return false;
  if (offset != offset_) learn(scale_++, std::exchange(offset_, offset));
  cautious_ = cautious;
  ++revision_;
  return true;
}

void wall_clock::learn(std::uint64_t scale, duration offset) {
  if (scale == 0 || !others_.insert_or_assign(scale, offset).second) return;
  by_age_.push_back(scale);
  if (by_age_.size() <= max_scales) return;
  others_.erase(by_age_.front());
  by_age_.pop_front();
}

bool wall_clock::knows_outdated_scale() const {
  return std::ranges::any_of(by_age_, [this](std::uint64_t scale) { return is_outdated(scale); });
}

duration wall_clock::offset_of(std::uint64_t scale) const {
  if (scale == scale_) return offset_;
  const auto found = others_.find(scale);
  if (found == others_.end()) return cautious_;
  return std::chrono::abs(found->second - offset_) > link_noise ? found->second : offset_;
}

time_point wall_clock::local_time(std::int64_t time_ms, std::uint64_t scale, time_point now) const {
  constexpr std::int64_t century_ms = time_limit::century / std::chrono::milliseconds(1);
  const duration offset = offset_of(scale);
  const std::int64_t now_ms = (now.time_since_epoch() + offset) / std::chrono::milliseconds(1);
  return time_point(
      std::chrono::milliseconds(std::clamp(time_ms, now_ms - century_ms, now_ms + century_ms)) -
      offset);
}

std::int64_t wall_clock::convert(std::int64_t time_ms, std::uint64_t scale) const {
  return std::clamp(time_ms, INT64_MIN / 2, INT64_MAX / 2) +
         (offset_ - offset_of(scale)) / std::chrono::milliseconds(1);
}

}  // namespace troupe::cluster
