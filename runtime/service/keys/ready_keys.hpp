#pragma once

#include <atomic>
#include <cstdint>
#include <deque>

namespace troupe::detail {

class entity_cell;

/// Calls have a queue of their own, so that a burst of sends does not delay them.
enum class ready_queue : std::uint8_t { sends, calls };

[[nodiscard]] constexpr std::uint8_t bit_of(ready_queue queue) noexcept {
  return queue == ready_queue::sends ? 1 : 2;
}

struct ready_key {
  entity_cell* cell = nullptr;  // null: there was none
  ready_queue queue = ready_queue::sends;
};

/// Keys that wait for a lane. Its owner locks it, but any thread may read the sizes.
class ready_keys {
 public:
  [[nodiscard]] std::size_t size() const noexcept { return size_.load(std::memory_order_relaxed); }
  [[nodiscard]] std::size_t calls() const noexcept {
    return calls_.load(std::memory_order_relaxed);
  }
  [[nodiscard]] const std::deque<entity_cell*>& keys_with_calls() const noexcept {
    return with_calls_;
  }

  void push(ready_key key) {
    (key.queue == ready_queue::sends ? with_sends_ : with_calls_).push_back(key.cell);
    count(key.queue, 1);
  }
  /// Sends get each eighth turn at least.
  [[nodiscard]] ready_key pop() {
    constexpr std::uint32_t turns_for_one_send = 8;
    if (calls() > 0 && (calls() == size() || ++turns_ % turns_for_one_send != 0))
      return pop(ready_queue::calls);
    return pop(ready_queue::sends);
  }
  [[nodiscard]] ready_key pop(ready_queue queue) {
    std::deque<entity_cell*>& keys = queue == ready_queue::sends ? with_sends_ : with_calls_;
    if (keys.empty()) [[unlikely]]
      return {};
    entity_cell* const cell = keys.front();
    keys.pop_front();
    count(queue, -1);
    return {cell, queue};
  }

 private:
  void count(ready_queue queue, int change) noexcept {
    size_.store(size() + static_cast<std::size_t>(change), std::memory_order_relaxed);
    if (queue == ready_queue::calls)
      calls_.store(calls() + static_cast<std::size_t>(change), std::memory_order_relaxed);
  }

  std::atomic<std::size_t> size_ = 0;
  std::atomic<std::size_t> calls_ = 0;
  std::uint32_t turns_ = 0;
  std::deque<entity_cell*> with_sends_;
  std::deque<entity_cell*> with_calls_;
};

}  // namespace troupe::detail
