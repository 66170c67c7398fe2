#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/discovery/findings.hpp>

#include <algorithm>
#include <array>
#include <atomic>

namespace troupe::detail {

/// Knows whether the breakers of all stages reject calls, without asking their actors. Thread-safe.
///
/// An open breaker closes only after trial calls, and a node that is not ready gets none. So it counts
/// as rejecting only until it allows them.
class stage_availability {
 public:
  explicit stage_availability(duration open_time) : open_time_(open_time) {}

  void changed(stage_id stage, breaker_state state, time_point now) {
    auto& until = rejects_until_[static_cast<std::size_t>(stage)];
    if (state == breaker_state::forced_open) {
      until = time_point::max();
    } else {
      until = state == breaker_state::open ? now + open_time_ : time_point{};
    }
  }

  [[nodiscard]] bool all_reject(time_point now) const {
    return std::ranges::all_of(rejects_until_,
                               [now](const auto& until) { return now < until.load(); });
  }

 private:
  duration open_time_;
  std::array<std::atomic<time_point>, all_stages.size()> rejects_until_{};
};

}  // namespace troupe::detail
