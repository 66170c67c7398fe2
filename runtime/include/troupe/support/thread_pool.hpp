#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace troupe::http {

/// Threads that run the handlers of one executor. Unlike the pool of Asio it has two queues, so that
/// requests which have begun are finished before new ones begin. Tasks must not throw. Thread-safe.
class thread_pool {
 public:
  using task = std::move_only_function<void()>;
  struct queued_task {
    task work;
    // Of a new request, which is abandoned when it signals. `nullopt` for one that has begun.
    std::optional<std::stop_token> stop = {};
  };

  explicit thread_pool(std::uint32_t threads) {
    for (std::uint32_t count = 0; count < threads; ++count) {
      threads_.emplace_back([this](const std::stop_token& stop) {
        while (auto next = take(stop)) next();
      });
    }
  }

  /// Returns the abandoned tasks that it has removed, so that the queue stays bounded even if all threads
  /// are stuck. The caller destroys them when it holds no lock.
  [[nodiscard]] std::vector<task> post(queued_task next) {
    std::vector<task> abandoned;
    {
      const std::lock_guard hold(lock_);
      for (; !new_requests_.empty() && new_requests_.front().stop->stop_requested();
           new_requests_.pop_front()) {
        abandoned.push_back(std::move(new_requests_.front().work));
      }
      (next.stop ? new_requests_ : continuations_).push_back(std::move(next));
    }
    has_tasks_.notify_one();
    return abandoned;
  }

 private:
  // Returns an empty task when the pool is being destroyed.
  task take(const std::stop_token& stop) {
    std::unique_lock hold(lock_);
    has_tasks_.wait(hold, stop,
                    [this] { return !continuations_.empty() || !new_requests_.empty(); });
    if (stop.stop_requested()) return {};
    auto& queue = continuations_.empty() ? new_requests_ : continuations_;
    auto next = std::move(queue.front().work);
    queue.pop_front();
    return next;
  }

  std::mutex lock_;
  std::condition_variable_any has_tasks_;
  std::deque<queued_task> continuations_;
  std::deque<queued_task> new_requests_;
  std::vector<std::jthread> threads_;  // the last member, so that the threads end first
};

}  // namespace troupe::http
