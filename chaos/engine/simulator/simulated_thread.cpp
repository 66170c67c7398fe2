#include "chaos/engine/simulator/simulated_thread.hpp"

#include <utility>

namespace troupe::chaos {

namespace {

const simulated_thread*& running_thread() noexcept {
  thread_local const simulated_thread* running = nullptr;  // on the thread of the simulation
  return running;
}

}  // namespace

bool simulated_thread::is_on_a_node() noexcept { return running_thread() != nullptr; }

void simulated_thread::add(posted_task task) {
  if (is_finished_) return;
  if (tasks_.empty()) simulation_.add_waiter(*this);
  tasks_.push_back(std::move(task));
  if (!thread_.joinable()) thread_ = std::thread([this] { run_tasks(); });
}

void simulated_thread::finish() {
  finished_at_ = now();
  if (std::exchange(is_finished_, true) || !thread_.joinable()) return;
  skips_waits_ = true;
  switch_to(turn::thread);
  thread_.join();
  simulation_.remove_waiter(*this);
}

time_point simulated_thread::prepare_wait(const std::function<bool()>& is_done,
                                          time_point until) const {
  if (may_wait()) {
    wait_on_thread(is_done, until);
  } else if (caller_waits_ == caller_waits::let_time_pass && !is_finished_ &&
             simulation_.running_actor() == 0) {
    wait_as_caller(is_done, until);
  }
  return time_point{};
}

void simulated_thread::wait_on_thread(const std::function<bool()>& is_done,
                                      time_point until) const {
  if (skips_waits_) return;
  wait_ = {&is_done, until};
  switch_to(turn::simulation);
  wait_ = {};
}

void simulated_thread::wait_as_caller(const std::function<bool()>& is_done,
                                      time_point until) const {
  const auto leave = [](int* callers) { --*callers; };
  const std::unique_ptr<int, decltype(leave)> waiting(&++waiting_callers_, leave);
  if (const auto* const other = running_thread()) {
    return other->wait_on_thread(is_done, other->now() + (until - now()));
  }
  // A wait in vain takes its whole time, or a caller that polls would never reach the next event.
  const time_point end = simulation_.now() + (until - now());
  if (!simulation_.wait_until(is_done, end)) simulation_.run_until(end);
}

bool simulated_thread::try_continue() {
  if (waiting_callers_ > 0 && tasks_.front().is_exclusive) return false;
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
  running_thread() = this;
  while (!tasks_.empty() || !is_finished_) {
    try {
      std::exchange(tasks_.front().run, nullptr)();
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
