#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

namespace troupe::chaos {

/// Actions and the times at which they are due. Of two actions at the same time, the one that was
/// added first comes first.
class planned_calls {
 public:
  void add(time_point time, std::function<void()> action) {
    calls_.push_back({time, ++added_, std::move(action)});
    std::push_heap(calls_.begin(), calls_.end());
  }

  [[nodiscard]] bool empty() const noexcept { return calls_.empty(); }
  /// The time of the next action. There must be one.
  [[nodiscard]] time_point next_time() const { return calls_.front().time; }
  /// Removes the next action and returns it. There must be one.
  [[nodiscard]] std::function<void()> take_next() {
    std::pop_heap(calls_.begin(), calls_.end());
    auto action = std::move(calls_.back().action);
    calls_.pop_back();
    return action;
  }
  void clear() { calls_.clear(); }

 private:
  struct planned_call {
    time_point time;
    std::uint64_t number = 0;  // in the order of `add`
    std::function<void()> action;

    // The standard library's heap has its greatest element on top, and the earliest call must be
    // there.
    bool operator<(const planned_call& other) const noexcept {
      return std::tie(other.time, other.number) < std::tie(time, number);
    }
  };

  std::vector<planned_call> calls_;  // a heap
  std::uint64_t added_ = 0;
};

}  // namespace troupe::chaos
