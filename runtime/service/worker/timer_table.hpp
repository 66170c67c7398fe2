#pragma once

#include <troupe/worker.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <utility>

namespace troupe::detail {

/// The timers of one worker. It has no clock: the worker passes the time.
class timer_table {
 public:
  static constexpr std::size_t max_timers = 100'000;

  /// Returns an id above 0. Throws std::length_error if the table is full.
  std::uint64_t add(timer_order order) {
    if (timers_.size() >= max_timers)
      throw std::length_error("a worker has at most 100,000 timers");
    by_time_.emplace(order.due, ++last_id_);
    timers_.emplace(last_id_, std::make_shared<timer_order>(std::move(order)));
    return last_id_;
  }

  void remove(std::uint64_t id) {
    if (const auto removed = timers_.extract(id)) by_time_.erase({removed.mapped()->due, id});
  }
  void clear() {
    by_time_.clear();
    static_cast<void>(
        std::exchange(timers_, {}));  // A function may cancel timers as it is destroyed.
  }

  /// Returns a timer that is due, or null. One with a period stays, with its first time after `now`.
  [[nodiscard]] std::shared_ptr<timer_order> next(time_point now) {
    if (next_due() > now) return nullptr;
    const std::uint64_t id = by_time_.extract(by_time_.begin()).value().second;
    std::shared_ptr<timer_order> order = timers_.at(id);
    if (order->period > duration{0}) {
      order->due += ((now - order->due) / order->period + 1) * order->period;
      by_time_.emplace(order->due, id);
    } else {
      timers_.erase(id);
    }
    return order;
  }

  [[nodiscard]] time_point next_due() const {
    return by_time_.empty() ? time_point::max() : by_time_.begin()->first;
  }
  [[nodiscard]] std::size_t size() const noexcept { return timers_.size(); }

 private:
  std::map<std::uint64_t, std::shared_ptr<timer_order>> timers_;
  std::set<std::pair<time_point, std::uint64_t>> by_time_;
  std::uint64_t last_id_ = 0;
};

}  // namespace troupe::detail
