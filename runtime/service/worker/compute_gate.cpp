#include "runtime/service/worker/compute_gate.hpp"

#include <utility>

namespace troupe::detail {

// A few such runs may be pauses of the machine.
[[gnu::noinline]] void compute_gate::record_costly_run(time_point end) noexcept {
  constexpr duration memory = std::chrono::seconds(2);
  constexpr std::uint64_t min_runs = 8;
  if (end - std::exchange(last_costly_run_, end) > memory) costly_runs_ = 0;
  if (++costly_runs_ >= min_runs) paced_until_ = end + memory;
}

// Each step of a request waits for those of all others, and a key is held for as long. So a worker that does not pause has too many.
void compute_gate::record_ending(time_point now) noexcept {
  constexpr std::uint32_t min_open = 8;
  last_ending_ = now;
  const bool is_saturated =
      now + 2 * min_busy_time / pause_weight < closed_until_.load(std::memory_order_relaxed);
  if (!is_saturated || now < next_step_ || max_open_ <= std::max(min_open, last_open_)) return;
  max_open_ = std::max(min_open, max_open_ - max_open_ / 4);
  next_step_ = now + min_busy_time;
}

// Requests whose callers leave look like a stall too. But they make room, and a real stall does not. Requests that go
// through their steps together end in waves, so the gap after an ending must be longer.
bool compute_gate::admits(std::uint32_t open, bool is_stalled, time_point now,
                          bool may_pace) noexcept {
  constexpr std::uint32_t spare = 4;
  constexpr std::uint32_t min_paced = 32;
  const std::uint32_t widened = open + open / 2 + spare;
  if (open < std::exchange(last_open_, open)) record_ending(now);
  if (now < closed_until_.load(std::memory_order_relaxed)) {
    if (open >= max_open_) {
      opening_until_ = now + opening_time;
      if (!is_stalled || now - last_room_ <= min_busy_time || now - last_ending_ <= opening_time)
        return false;
      max_open_ = widened;
    }
  } else if (now >= opening_until_ && (open < min_paced || !may_pace ||
                                       now >= paced_until_.load(std::memory_order_relaxed))) {
    next_step_ = now + min_busy_time;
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
