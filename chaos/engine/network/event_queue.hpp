#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>

#include <algorithm>
#include <functional>
#include <tuple>
#include <vector>

namespace troupe::chaos {

/// What a simulated network needs of its simulation.
class timeline : public interface {
 public:
  using action = std::function<void()>;

  [[nodiscard]] virtual time_point now() const noexcept = 0;
  virtual void after(duration delay, action work) = 0;
};

/// Virtual time. Events that are due at the same time run in the order in which they were added.
class event_queue final : public timeline {
 public:
  [[nodiscard]] time_point now() const noexcept override { return now_; }
  /// The number of events so far. Two runs that differ rarely have the same.
  [[nodiscard]] std::uint64_t count() const noexcept { return count_; }

  void after(duration delay, action work) override {
    heap_.push_back({now_ + std::max(delay, duration{0}), ++count_, std::move(work)});
    std::push_heap(heap_.begin(), heap_.end());
  }

  void run_for(duration time) {
    const auto end = now_ + time;
    while (!heap_.empty() && heap_.front().due <= end) {
      std::pop_heap(heap_.begin(), heap_.end());
      const auto next = std::move(heap_.back());
      heap_.pop_back();
      now_ = next.due;
      next.work();
    }
    now_ = end;
  }

 private:
  struct entry {
    time_point due;
    std::uint64_t number = 0;
    action work;

    // The earliest entry is the greatest, which is the top of the heap.
    bool operator<(const entry& other) const {
      return std::tie(due, number) > std::tie(other.due, other.number);
    }
  };

  time_point now_{std::chrono::hours(1)};
  std::uint64_t count_ = 0;
  std::vector<entry> heap_;
};

}  // namespace troupe::chaos
