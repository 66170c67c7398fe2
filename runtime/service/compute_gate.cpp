#include "runtime/service/compute_gate.hpp"

namespace troupe::detail {

// Requests whose callers leave look like a stall too. But they make room, and a real stall does not.
bool compute_gate::admits(std::uint32_t open, bool is_stalled, time_point now) noexcept {
  constexpr std::uint32_t spare = 4;
  const std::uint32_t widened = open + open / 2 + spare;
  if (now < closed_until_.load(std::memory_order_relaxed)) {
    if (open >= max_open_) {
      opening_until_ = now + opening_time;
      if (!is_stalled || now - last_room_ <= min_busy_time) return false;
      max_open_ = widened;
    }
  } else if (now >= opening_until_) {
    max_open_ = open + spare;
  } else if (now >= next_step_) {
    max_open_ = widened;
    next_step_ = now + min_busy_time;
  } else if (open >= max_open_) {
    return false;
  }
  last_room_ = now;
  return true;
}

}  // namespace troupe::detail
