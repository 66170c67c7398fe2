#pragma once

#include <troupe/log.hpp>

#include <cstdint>
#include <functional>
#include <memory>

#include "runtime/http/response_piece.hpp"
#include "runtime/http/route_table.hpp"

namespace troupe::http {

/// Runs handlers on the threads of their executors, and brings exactly one response of each back to
/// the event loop, also if a handler throws or forgets to respond. Compresses responses on the way.
class handler_runner {
 public:
  /// Queues a task on the event loop. It must be thread-safe.
  using loop_poster = std::function<void(std::move_only_function<void()>)>;

  /// `sibling` is the runner of another event loop, whose threads this one shares. They end with the first
  /// runner that is destroyed.
  handler_runner(std::uint32_t work_threads, loop_poster post_to_loop, logger log,
                 const handler_runner* sibling = nullptr);
  /// Has no threads: it passes each task to `post`, which a simulation runs in its own time.
  using task_poster = std::function<void(http_executor, std::move_only_function<void()>)>;
  handler_runner(task_poster post, logger log);
  /// Waits for the handlers that are running. Later responses are discarded.
  ~handler_runner();
  handler_runner(const handler_runner&) = delete;
  handler_runner& operator=(const handler_runner&) = delete;

  /// These are called on the event loop, after `run` has returned.
  struct callbacks {
    std::function<void(const http_response&)> responded;  // exactly once
    std::function<void(time_point)> expire_at;            // only before that
    std::function<void(response_piece&&)> streamed = {};  // in place of `responded`
  };

  /// To be called on the event loop.
  void run(const route_ptr& route, http_request&& request, callbacks report);
  /// With threads, a handler's new deadline does not wake the event loop. So the loop has to call
  /// this before it enforces deadlines. It leads to `callbacks::expire_at`.
  void report_deadlines();

 private:
  class executors;
  class exchange;

  std::shared_ptr<executors> executors_;  // shared with responders, which may outlive the server
  logger log_;
};

}  // namespace troupe::http
