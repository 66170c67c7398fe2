#include "chaos/engine/simulator/simulated_thread.hpp"

#include <utility>

namespace troupe::chaos {

void simulated_thread::post(std::function<void()> task) {
  if (is_finished_) return;
  if (tasks_.empty()) simulation_.add_waiter(*this);
  tasks_.push_back(std::move(task));
  if (!thread_.joinable()) thread_ = std::thread([this] { run_tasks(); });
}

void simulated_thread::finish() {
  if (std::exchange(is_finished_, true) || !thread_.joinable()) return;
  skips_waits_ = true;
  switch_to(turn::thread);
  thread_.join();
  simulation_.remove_waiter(*this);
}

time_point simulated_thread::prepare_wait(const std::function<bool()>& is_done,
                                          time_point until) const {
  if (may_wait() && !skips_waits_) {
    wait_ = {&is_done, until};
    switch_to(turn::simulation);
    wait_ = {};
  }
  return time_point{};
}

bool simulated_thread::try_continue() {
  if (simulation_.is_paused(node_) || !is_wait_over()) return false;
  switch_to(turn::thread);
  if (tasks_.empty()) simulation_.remove_waiter(*this);
  if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
  return true;
}

bool simulated_thread::is_wait_over() {
  if (wait_.is_done == nullptr || skips_waits_ || now() >= wait_.until || (*wait_.is_done)())
    return true;
  if (simulation_.now() >= wait_.timer) {
    // A clock that has slowed down needs another timer.
    wait_.timer =
        simulation_.now() + std::max(clock_->common_delay(wait_.until - now()), duration{1});
    simulation_.call_at(wait_.timer, [] {});
  }
  return false;
}

void simulated_thread::run_tasks() {
  std::unique_lock hold(lock_);
  turn_changed_.wait(hold, [this] { return turn_ == turn::thread; });
  hold.unlock();
  while (!tasks_.empty() || !is_finished_) {
    try {
      std::exchange(tasks_.front(), nullptr)();
    } catch (...) {
      thrown_ = std::current_exception();
    }
    tasks_.pop_front();
    if (!is_finished_) switch_to(turn::simulation);
  }
  hold.lock();
  turn_ = turn::simulation;
  turn_changed_.notify_one();
}

void simulated_thread::switch_to(turn other) const {
  std::unique_lock hold(lock_);
  turn_ = other;
  turn_changed_.notify_one();
  turn_changed_.wait(hold, [&] { return turn_ != other; });
}

}  // namespace troupe::chaos
