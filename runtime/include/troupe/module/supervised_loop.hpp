#pragma once

#include <troupe/group.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <utility>

namespace troupe {

/// Repeats a step that waits for the outside, such as for a socket or a broker, as a task in the supervision
/// tree. Steps never overlap, also when the task is restarted. An exception is logged and counted like that of any
/// task, and the next step follows a second later. It runs in real time, so a simulated node starts none.
class supervised_loop {
 public:
  /// Waits for work for a fraction of a second at most, and gives long work up once the token says so.
  using step = std::function<void(const std::stop_token&)>;

  supervised_loop() = default;
  supervised_loop(const supervised_loop&) = delete;
  supervised_loop& operator=(const supervised_loop&) = delete;
  ~supervised_loop() { stop(); }

  /// Throws like `group::every`.
  void start(group& parent, const std::string& name, step next) {
    parent.every(std::chrono::milliseconds(1), name,
                 [state = state_, next = std::move(next)] { run_turn(*state, next); });
  }

  /// Tells the running step to end, and does not wait for it. Thread-safe.
  void request_stop() { state_->stop.request_stop(); }

  /// Waits for the running step. No other follows, so the caller may use and destroy what the steps have used.
  /// Thread-safe, but not for a step.
  void stop() {
    request_stop();
    const std::lock_guard hold(state_->turn);
  }

 private:
  struct loop_state {
    std::stop_source stop;
    std::mutex turn;
    time_point paused_until;
  };

  // Between two turns the task takes the orders of its supervisor.
  static void run_turn(loop_state& state, const step& next) {
    const std::unique_lock hold(state.turn, std::try_to_lock);
    const time_point began = std::chrono::steady_clock::now();
    if (!hold || began < state.paused_until) return;
    const std::stop_token token = state.stop.get_token();
    try {
      while (!token.stop_requested() &&
             std::chrono::steady_clock::now() - began < std::chrono::milliseconds(500))
        next(token);
    } catch (...) {
      state.paused_until = std::chrono::steady_clock::now() + std::chrono::seconds(1);
      throw;
    }
  }

  std::shared_ptr<loop_state> state_ = std::make_shared<loop_state>();
};

}  // namespace troupe
