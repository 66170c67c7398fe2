#pragma once

#include <troupe/ids.hpp>

#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe {

/// A value that one thread sets once and others wait for. Thread-safe.
template <class T>
class awaited_value {
 public:
  /// Only the first call has an effect.
  void set(T value) {
    {
      const std::lock_guard hold(lock_);
      if (value_) return;
      value_ = std::move(value);
    }
    arrived_.notify_all();
  }

  [[nodiscard]] bool ready() const {
    const std::lock_guard hold(lock_);
    return value_.has_value();
  }

  /// Blocks until there is a value or the time `until` is reached. Returns `nullopt` if there is no
  /// value by then.
  [[nodiscard]] std::optional<T> wait_until(time_point until) const {
    std::unique_lock hold(lock_);
    arrived_.wait_until(hold, until, [this] { return value_.has_value(); });
    return value_;
  }

  /// The same for a single waiter: it gets the value itself and no copy.
  [[nodiscard]] std::optional<T> take_until(time_point until) {
    std::unique_lock hold(lock_);
    arrived_.wait_until(hold, until, [this] { return value_.has_value(); });
    return std::exchange(value_, std::nullopt);
  }

 private:
  mutable std::mutex lock_;
  mutable std::condition_variable arrived_;
  std::optional<T> value_;
};

}  // namespace troupe
