#pragma once

#include <functional>
#include <mutex>

#include "runtime/service/keys/key_cell.hpp"

namespace troupe::detail {

/// Says which keys of a cluster take messages and run timers. A cell remembers that it has passed, until the gate changes.
///
/// Thread-safe. A sender asks under the lock of its cell. So whoever locks a cell after `set` sees each message that the
/// earlier rule has admitted.
class key_gate {
 public:
  using rule = std::function<bool(const entity_cell&, bool may_begin)>;

  /// An empty rule admits no key, as at the start. The rule is called under locks.
  void set(rule admits_key) {
    const std::lock_guard hold(lock_);
    rule_.swap(admits_key);
    if (++generation_ == 0) ++generation_;
  }
  /// Calls that are made from then on must not pass, whatever the rule says.
  void close_at(time_point end) noexcept { end_.store(end, std::memory_order_relaxed); }
  [[nodiscard]] bool is_open_at(time_point time) const noexcept {
    return time < end_.load(std::memory_order_relaxed);
  }
  /// `may_begin` is false for a message that begins no key.
  [[nodiscard]] bool admits(entity_cell& cell, bool may_begin = true) const {
    if (cell.open_gate == generation_) return true;
    const std::lock_guard hold(lock_);
    if (!rule_ || !rule_(cell, may_begin)) return false;
    if (may_begin) cell.open_gate = generation_;
    if (cell.extras) cell.extras->deadline_of_move = {};
    return true;
  }

 private:
  std::atomic<std::uint32_t> generation_ = 1;
  std::atomic<time_point> end_ = time_point::max();
  mutable spin_lock lock_;
  rule rule_;
};

}  // namespace troupe::detail
