#include "runtime/service/compute_gate.hpp"

namespace troupe::detail {

// Requests whose callers leave look like a stall too. But they make room, and a real stall does not.
bool compute_gate::admits(std::uint32_t open, bool is_stalled, time_point now) noexcept {
  constexpr std::uint32_t spare = 4;
  if (now >= closed_until_.load(std::memory_order_relaxed)) {
    max_open_ = open + spare;
  } else if (open >= max_open_) {
    if (!is_stalled || now - last_room_ <= min_busy_time) return false;
    max_open_ = open + open / 2 + spare;
  }
  last_room_ = now;
  return true;
}

}  // namespace troupe::detail
