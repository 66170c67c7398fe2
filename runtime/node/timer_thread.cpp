#include "runtime/node/timer_thread.hpp"

#include <caf/detail/set_thread_name.hpp>

namespace troupe::detail {

void timer_thread::start(caf::actor_system& system) {
  thread_ = std::thread([this, &system] {
    caf::detail::set_thread_name("caf.clock");
    system.thread_started();
    run();
    system.thread_terminates();
  });
}

void timer_thread::stop() {
  {
    const std::lock_guard hold(lock_);
    is_stopped_ = true;
  }
  changed_.notify_one();
  if (thread_.joinable()) thread_.join();
  timer_thread::cancel_all();
}

void timer_thread::cancel_all() {
  schedule_map dropped;
  const std::lock_guard hold(lock_);
  actor_lookup_.clear();
  dropped.swap(schedule_);
}

void timer_thread::run() {
  std::unique_lock hold(lock_);
  while (!is_stopped_) {
    const time_point due = schedule_.empty() ? time_point::max() : schedule_.begin()->first;
    if (due > now()) {
      sleeps_until_ = due;
      changed_.wait_until(hold, due);
      sleeps_until_ = time_point::min();
      continue;
    }
    unique_delayed_event_ptr timer = std::move(schedule_.begin()->second);
    schedule_.erase(schedule_.begin());
    if (timer->backlink != actor_lookup_.end()) actor_lookup_.erase(timer->backlink);
    hold.unlock();
    ship(*timer);
    timer.reset();
    hold.lock();
  }
}

}  // namespace troupe::detail
