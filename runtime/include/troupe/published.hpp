#pragma once

#include <troupe/ids.hpp>

#include <condition_variable>
#include <memory>
#include <mutex>

namespace troupe {

/// A value that threads share. Readers get a version that never changes, and a change makes a new one.
/// A worker publishes in it what routes, metrics and health checks read without a message.
template <class T>
class published {
 public:
  using version = std::shared_ptr<const T>;

  published() = default;
  explicit published(T first) : current_(std::make_shared<const T>(std::move(first))) {}

  [[nodiscard]] version get() const {
    const std::lock_guard hold(lock_);
    return current_;
  }

  void set(T value) {
    const std::lock_guard hold(update_lock_);
    replace(std::move(value));
  }

  /// Calls `change` with a copy of the value, which then replaces it. `change` must not change this object.
  template <class Change>
  void update(const Change& change) {
    const std::lock_guard hold(update_lock_);
    auto value = *get();
    change(value);
    replace(std::move(value));
  }

  /// Blocks. Returns false if the value has not met the condition by the deadline, on the machine's clock.
  template <class Condition>
  bool wait_until(time_point deadline, const Condition& condition) const {
    for (auto seen = get(); !condition(*seen); seen = get()) {
      if (std::chrono::steady_clock::now() >= deadline) return false;
      std::unique_lock hold(lock_);
      if (!changed_.wait_until(hold, deadline, [&] { return current_ != seen; })) return false;
    }
    return true;
  }

 private:
  void replace(T value) {
    auto next = std::make_shared<const T>(std::move(value));
    const std::lock_guard hold(lock_);
    current_.swap(next);
    changed_.notify_all();
  }

  std::mutex update_lock_;
  mutable std::mutex lock_;
  mutable std::condition_variable changed_;
  version current_ = std::make_shared<const T>();
};

}  // namespace troupe
