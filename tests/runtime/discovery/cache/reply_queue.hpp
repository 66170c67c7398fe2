#pragma once

#include <troupe/cache/store_io.hpp>

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>

namespace troupe::test {

/// How long a test waits for an immediate reply, on a machine under load.
inline constexpr std::chrono::seconds reply_patience{20};

/// Collects the replies of the store, in their order.
class reply_queue {
 public:
  void add(store_reply reply) {
    const std::lock_guard lock(mutex_);
    replies_.push_back(std::move(reply));
    changed_.notify_all();
  }
  /// Returns the next reply of one of these kinds and discards others before it. The `call` of the
  /// result is 0 if none arrives in time.
  store_reply next(std::initializer_list<store_reply::kind> kinds) {
    std::unique_lock lock(mutex_);
    const auto deadline = std::chrono::steady_clock::now() + reply_patience;
    for (;;) {
      while (!replies_.empty()) {
        auto reply = std::move(replies_.front());
        replies_.pop_front();
        for (const auto expected : kinds) {
          if (reply.type == expected) return reply;
        }
      }
      if (changed_.wait_until(lock, deadline) == std::cv_status::timeout) {
        ADD_FAILURE() << "no reply has arrived";
        return {};
      }
    }
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<store_reply> replies_;
};

}  // namespace troupe::test
