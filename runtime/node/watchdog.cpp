#include "runtime/node/watchdog.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <utility>

#include "runtime/node/scheduler.hpp"

namespace troupe::detail {

void watchdog::start() {
  const std::lock_guard hold(lock_);
  if (!is_stopped_ && !thread_.joinable()) thread_ = std::thread([this] { run(); });
}

void watchdog::stop() {
  std::unique_lock hold(lock_);
  is_stopped_ = true;
  std::thread ending = std::move(thread_);
  hold.unlock();
  changed_.notify_one();
  if (ending.joinable()) ending.join();
  end_calls(time_point::max(), {errc::stopping, "the node has stopped"});
}

void watchdog::run() {
  mark_thread_as_shared();
  std::unique_lock hold(lock_);
  next_check_ = time_point::min() + held_grace;
  // The memory of a burst goes back once no loop has been hot for this long.
  constexpr duration trim_period = std::chrono::seconds(5);
  time_point next_trim = std::chrono::steady_clock::now() + trim_period;
  while (!is_stopped_) {
    const time_point now = std::chrono::steady_clock::now();
    if (now >= next_tick_) {
      tick(hold, now);
      next_trim = now + trim_period;
    } else if (now >= next_check_.load()) {
      next_check_ = time_point::max();
      hold.unlock();
      if (now >= next_trim) {
        spare_blocks::trim();
        next_trim = now + trim_period;
      }
      const time_point due = check(now);
      hold.lock();
      next_check_ = std::min(next_check_.load(), due);
    } else {
      changed_.wait_until(hold, std::min(next_check_.load(), next_tick_));
    }
  }
}

void watchdog::start_ticks(const std::shared_ptr<ticked_work>& work) {
  std::unique_lock hold(lock_);
  ticked_.insert(work);
  if (next_tick_ != time_point::max()) return;
  next_tick_ = std::chrono::steady_clock::now() + tick_period;
  hold.unlock();
  changed_.notify_one();
}

// Work that asks again while it declines stays, since it is then in the new set.
void watchdog::tick(std::unique_lock<std::mutex>& hold, time_point now) {
  auto due = std::exchange(ticked_, {});
  hold.unlock();
  std::erase_if(due, [now](const std::weak_ptr<ticked_work>& work) {
    const std::shared_ptr<ticked_work> alive = work.lock();
    return !alive || !alive->tick(now);
  });
  hold.lock();
  ticked_.merge(due);
  next_tick_ = ticked_.empty() ? time_point::max() : std::chrono::steady_clock::now() + tick_period;
}

void watchdog::add_calls(const std::shared_ptr<watched_calls>& added) {
  const std::lock_guard hold(lock_);
  services_.push_back(added);
}

void watchdog::check_by(time_point due) {
  const std::lock_guard hold(lock_);
  next_check_ = std::min(next_check_.load(), due);
  changed_.notify_one();
}

std::uint32_t watchdog::add_call(time_point deadline, callback&& done) {
  const std::lock_guard hold(lock_);
  if (free_.empty()) {
    free_.push_back(static_cast<std::uint32_t>(calls_.size()));
    calls_.emplace_back();
  }
  const std::uint32_t index = free_.back();
  free_.pop_back();
  if (deadline < next_check_.load() - held_grace) {
    // The router gets its time also for a call whose deadline had passed before.
    if (thread_.joinable()) deadline = std::max(deadline, std::chrono::steady_clock::now());
    next_check_ = std::min(next_check_.load(), deadline + held_grace);
    changed_.notify_one();
  }
  deadline_list::entry& call = calls_[index];
  call.deadline = deadline;
  call.done.swap(done);
  call.next = nullptr;
  deadlines_.add(call);
  return index;
}

watchdog::callback watchdog::take(std::uint32_t index) {
  const std::lock_guard hold(lock_);
  free_.push_back(index);
  deadline_list::entry& call = calls_[index];
  deadlines_.remove(call);
  callback out;
  out.swap(call.done);
  return out;
}

void watchdog::add_worker(const std::shared_ptr<const worker_activity>& added) {
  const std::lock_guard hold(lock_);
  new_workers_.push_back({added});
}

// A probe also finds threads that a callback or an actor of the program holds.
void watchdog::check_pool(time_point now) {
  constexpr duration probe_pause = std::chrono::seconds(1);
  const bool is_waiting = *is_probe_waiting_;
  const bool stalls = is_waiting && now - probe_sent_ >= stall_time;
  if (!is_stalled_.exchange(stalls) && stalls)
    log_.error("node_stalled", {{"reason", stall_reason}});
  if (is_waiting || now - probe_sent_ < probe_pause) return;
  probe_sent_ = now;
  *is_probe_waiting_ = true;
  pool_([flag = is_probe_waiting_] { *flag = false; });
}

time_point watchdog::check(time_point now) {
  if (pool_) check_pool(now);
  const duration grace = check_workers(now) ? held_grace : period;
  const time_point next_deadline =
      end_calls(now - grace, {errc::deadline_exceeded,
                              "no response before the deadline: a thread of the node is held up"});
  return std::clamp(next_deadline, now, now + period - held_grace) + held_grace;
}

// Returns the earliest deadline of the calls that stay open.
time_point watchdog::end_calls(time_point latest_deadline, const error& reason) {
  std::unique_lock hold(lock_);
  const std::size_t count = calls_.size() - free_.size();
  std::erase_if(services_, [](const auto& service) { return service.expired(); });
  const std::vector<std::weak_ptr<watched_calls>> services = services_;
  hold.unlock();
  const auto respond = [&](callback& done) {
    try {
      done(reason);
    } catch (...) {
      log_.error("callback_threw", {{"reason", text_of(std::current_exception())}});
    }
  };
  time_point next_deadline = deadlines_.end_calls(lock_, count, latest_deadline, respond);
  for (const auto& service : services) {
    if (const auto alive = service.lock())
      next_deadline = std::min(next_deadline, alive->end_calls(latest_deadline, reason));
  }
  return next_deadline;
}

bool watchdog::check_workers(time_point now) {
  {
    const std::lock_guard hold(lock_);
    std::ranges::move(std::exchange(new_workers_, {}), std::back_inserter(workers_));
  }
  std::erase_if(workers_, [](const watched_worker& worker) { return worker.activity.expired(); });
  auto hung = static_cast<std::uint32_t>(
      std::ranges::count(workers_, watched_worker::phase::given_up, &watched_worker::reached));
  bool is_held = false;
  for (watched_worker& worker : workers_) {
    const auto activity = worker.activity.lock();
    if (!activity || worker.reached == watched_worker::phase::given_up) continue;
    if (activity->shares_thread) {
      is_held = holds_thread(worker, *activity, now) || is_held;
    } else if (is_hung(worker, *activity, now, hung < max_hung_threads)) {
      ++hung;
    }
  }
  hung_threads_ = hung;
  return is_held;
}

bool watchdog::holds_thread(watched_worker& worker, const worker_activity& activity,
                            time_point now) const {
  constexpr duration report_pause = std::chrono::seconds(10);
  const time_point begun = activity.begun;
  if (begun > now - held_grace) return false;
  if ((now - begun >= period || activity.deadline.load() <= now - held_grace) &&
      now >= worker.next_report) {
    worker.next_report = now + report_pause;
    log_.warn("handler_holds_thread",
              {{"worker", activity.path},
               {"milliseconds", std::to_string((now - begun) / std::chrono::milliseconds(1))},
               {"remedy", "give the service threads of its own (blocking = true)"}});
  }
  return true;
}

bool watchdog::is_hung(watched_worker& worker, const worker_activity& activity, time_point now,
                       bool may_replace) {
  const time_point deadline = activity.deadline;
  if (activity.hang_time <= duration{0} || deadline > now - activity.hang_time / 2) return false;
  if (worker.reached == watched_worker::phase::running) {
    worker.reached = watched_worker::phase::told_to_stop;
    log_.warn("worker_hangs", {{"worker", activity.path}});
    activity.stop();
  }
  if (deadline > now - activity.hang_time) return false;
  if (may_replace) {
    worker.reached = watched_worker::phase::given_up;
    ++workers_given_up_;
    log_.error("worker_given_up", {{"worker", activity.path}});
    activity.give_up();
  }
  return true;
}

}  // namespace troupe::detail
