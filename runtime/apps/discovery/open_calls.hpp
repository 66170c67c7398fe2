#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "runtime/apps/discovery/completion.hpp"

namespace troupe::detail {

/// The requests that were accepted but not yet answered. A stop of the node waits until there are
/// none, and answers them itself if the actors do not. Thread-safe.
class open_calls {
 public:
  /// Returns a key that is never 0 and never reused.
  [[nodiscard]] std::uint64_t new_key() {
    const std::lock_guard hold(lock_);
    return ++last_key_;
  }

  void add(std::uint64_t key, const std::shared_ptr<completion>& caller) {
    const std::lock_guard hold(lock_);
    open_.emplace(key, caller);
  }

  void remove(std::uint64_t key) {
    const std::lock_guard hold(lock_);
    open_.erase(key);
    if (open_.empty()) none_left_.notify_all();
  }

  /// Returns false if requests are still open at `until`.
  bool wait_for_none(time_point until) {
    std::unique_lock hold(lock_);
    return none_left_.wait_until(hold, until, [this] { return open_.empty(); });
  }

  void answer_all(const error& error) {
    std::vector<std::shared_ptr<completion>> callers;
    {
      const std::lock_guard hold(lock_);
      for (const auto& [key, caller] : open_) callers.push_back(caller.lock());
    }
    for (const auto& caller : callers) {
      if (caller) caller->deliver(error);
    }
  }

  [[nodiscard]] std::uint64_t size() const {
    const std::lock_guard hold(lock_);
    return open_.size();
  }

 private:
  mutable std::mutex lock_;
  std::condition_variable none_left_;
  std::unordered_map<std::uint64_t, std::weak_ptr<completion>> open_;
  std::uint64_t last_key_ = 0;
};

}  // namespace troupe::detail
