#pragma once

#include <troupe/ids.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "messages/span.hpp"

namespace troupe::tracing {

/// The brief calls of one thread on their way to the collector. That thread writes, and one thread at a time takes.
class brief_ring {
 public:
  /// `capacity` is a power of two. `seed` begins the ids of its spans.
  brief_ring(std::size_t capacity, std::uint64_t seed)
      : calls_(capacity), mask_(capacity - 1), last_id_(seed | 1U) {}

  /// Begins a call below the position of `trace`. Nobody sees it before `end`.
  [[nodiscard]] brief_call& begin(const trace_id& trace, time_point now) noexcept {
    constexpr std::uint64_t step = 0x9E37'79B9'7F4A'7C14;  // even, and near the golden ratio
    brief_call& own = open();
    own.trace = trace;
    own.trace.position.span = last_id_ += step;
    own.parent = trace.position.span;
    own.time = now.time_since_epoch();
    return own;
  }
  [[nodiscard]] brief_call& open() noexcept {
    return calls_[tail_.load(std::memory_order_relaxed) & mask_];
  }
  /// One place always stays free for `begin`.
  void end() noexcept {
    const std::uint64_t tail = tail_.load(std::memory_order_relaxed);
    if (tail - head_.load(std::memory_order_acquire) < mask_) [[likely]]
      return tail_.store(tail + 1, std::memory_order_release);
    dropped_.store(dropped() + 1, std::memory_order_relaxed);
  }

  void take(std::vector<brief_call>& taken) {
    const std::uint64_t tail = tail_.load(std::memory_order_acquire);
    std::uint64_t head = head_.load(std::memory_order_relaxed);
    taken.reserve(taken.size() + (tail - head));
    for (; head != tail; ++head) taken.push_back(calls_[head & mask_]);
    head_.store(head, std::memory_order_release);
  }
  /// The calls that have found it full.
  [[nodiscard]] std::uint64_t dropped() const noexcept {
    return dropped_.load(std::memory_order_relaxed);
  }

 private:
  std::vector<brief_call> calls_;
  const std::uint64_t mask_;
  std::uint64_t last_id_;
  std::atomic<std::uint64_t> tail_ = 0;
  std::atomic<std::uint64_t> head_ = 0;
  std::atomic<std::uint64_t> dropped_ = 0;
};

}  // namespace troupe::tracing
