#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "runtime/service/keys/ready_keys.hpp"

namespace troupe::detail {

class lane_turn;

/// An entity that has a message, or a turn that can go on. It is one word.
class ready_item {
 public:
  ready_item() = default;
  explicit ready_item(ready_key key) noexcept
      : bits_(reinterpret_cast<std::uintptr_t>(key.cell) | static_cast<std::uintptr_t>(key.queue)) {
  }
  explicit ready_item(lane_turn& resumed) noexcept
      : bits_(reinterpret_cast<std::uintptr_t>(&resumed) | turn_mark) {}

  [[nodiscard]] explicit operator bool() const noexcept { return bits_ != 0; }
  [[nodiscard]] bool is_turn() const noexcept { return (bits_ & turn_mark) != 0; }
  // NOLINTBEGIN(performance-no-int-to-ptr): the ring needs an item that is atomic
  [[nodiscard]] lane_turn& turn() const noexcept {
    return *reinterpret_cast<lane_turn*>(bits_ ^ turn_mark);
  }
  [[nodiscard]] ready_key key() const noexcept {
    return {.cell = reinterpret_cast<entity_cell*>(bits_ & ~queue_mark),
            .queue = static_cast<ready_queue>(bits_ & queue_mark)};
  }
  // NOLINTEND(performance-no-int-to-ptr)

 private:
  static constexpr std::uintptr_t queue_mark = 1;
  static constexpr std::uintptr_t turn_mark = 2;

  std::uintptr_t bits_ = 0;
};

/// A bounded queue without a lock. Only its owner pushes, and any thread may pop.
///
/// The release of `tail_` publishes an item, and the release of `head_` frees its place. A thread that reads a place which
/// has been used again finds that `head_` has moved, and tries again.
class ready_ring {
 public:
  static constexpr std::size_t capacity = 256;

  /// For the owner. It may be too high.
  [[nodiscard]] std::size_t size() const noexcept {
    return tail_.load(std::memory_order_relaxed) - head_.load(std::memory_order_acquire);
  }
  /// Returns false if it is full.
  [[nodiscard]] bool push(ready_item item) noexcept {
    if (size() == capacity) [[unlikely]]
      return false;
    push_in_room(item);
    return true;
  }
  void push_in_room(ready_item item) noexcept {
    const std::size_t tail = tail_.load(std::memory_order_relaxed);
    items_[tail % capacity].store(item, std::memory_order_relaxed);
    tail_.store(tail + 1, std::memory_order_release);
  }
  [[nodiscard]] ready_item pop() noexcept {
    std::size_t head = head_.load(std::memory_order_acquire);
    while (head != tail_.load(std::memory_order_acquire)) {
      const ready_item item = items_[head % capacity].load(std::memory_order_relaxed);
      if (head_.compare_exchange_weak(head, head + 1, std::memory_order_acq_rel)) return item;
    }
    return {};
  }
  /// For an owner beside which no other thread ever pops.
  [[nodiscard]] ready_item pop_alone() noexcept {
    const std::size_t head = head_.load(std::memory_order_relaxed);
    if (head == tail_.load(std::memory_order_relaxed)) return {};
    head_.store(head + 1, std::memory_order_relaxed);
    return items_[head % capacity].load(std::memory_order_relaxed);
  }

 private:
  std::atomic<std::size_t> head_ = 0;
  std::atomic<std::size_t> tail_ = 0;
  std::array<std::atomic<ready_item>, capacity> items_;
};

}  // namespace troupe::detail
