#pragma once

#include <troupe/discovery.hpp>
#include <troupe/module/thread_clock.hpp>

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

#include "runtime/modules/discovery/additions.hpp"

namespace troupe::http {
class thread_pool;
}  // namespace troupe::http

namespace troupe::detail {

/// Makes the additions for callers in C++, whose results arrive on the thread of an actor. Shortly before its
/// deadline, a result is delivered with what is ready. The threads start with the first result. Thread-safe.
class addition_runner : public std::enable_shared_from_this<addition_runner> {
 public:
  using callback = std::function<void(discovery_outcome)>;

  addition_runner(std::shared_ptr<const addition_steps> steps,
                  std::shared_ptr<const thread_clock> clock);

  [[nodiscard]] static bool is_needed(const discovery_request& request) {
    return request.explain || request.assess || request.summary;
  }
  /// Prepares the input of the request, and returns the callback for its outcome. `done` must not throw.
  [[nodiscard]] result<callback> attach(discovery_request& request,
                                        std::shared_ptr<const model_calls> versions, callback done);
  /// Delivers all results by `until`, and ends the threads. Later results get no additions.
  void close(time_point until);

 private:
  class open_result;
  using open_ptr = std::shared_ptr<open_result>;

  void begin(const open_ptr& open);
  void post(const open_ptr& open);
  void run_next_step(const open_ptr& open);
  void deliver_when_due(const std::stop_token& stop);

  const std::shared_ptr<const addition_steps> steps_;
  const std::shared_ptr<const thread_clock> clock_;
  std::mutex lock_;
  std::condition_variable_any changed_;
  std::multimap<time_point, open_ptr> open_;  // by the time when they are due
  bool is_closed_ = false;
  std::shared_ptr<http::thread_pool> workers_;
  std::jthread timer_;
};

}  // namespace troupe::detail
