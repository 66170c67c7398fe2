#include "runtime/node/borrowed_threads.hpp"

#include <sched.h>
#include <sys/resource.h>
#include <caf/detail/set_thread_name.hpp>

#include <limits>
#include <thread>

namespace troupe::detail {
namespace {

// With fewer, each timer of an idle node would start a thread.
constexpr std::size_t min_free_threads = 2;

// On Linux both belong to the calling thread.
std::pair<int, int> priority_of_thread() {
  return {::sched_getscheduler(0), ::getpriority(PRIO_PROCESS, 0)};
}

void run_until_empty(caf::resumable* job, caf::execution_unit& unit) {
  constexpr std::size_t all_messages = std::numeric_limits<std::size_t>::max();
  while (job->resume(&unit, all_messages) == caf::resumable::resume_later) {
  }
  intrusive_ptr_release(job);
}

}  // namespace

// Only the first thread is started here, since a new thread inherits the priority of the sender.
void borrowed_threads::exec_later(caf::resumable* job) {
  lock hold(lock_);
  jobs_.push_back(job);
  if (free_threads_ == 0) return add_thread(hold);
  if (sleepers_.empty()) return;
  sleepers_.back()->notify_one();
  sleepers_.pop_back();
}

void borrowed_threads::stop() {
  lock hold(lock_);
  is_stopping_ = true;
  for (std::condition_variable* sleeper : std::exchange(sleepers_, {})) sleeper->notify_one();
  thread_ended_.wait(hold, [this] { return threads_ == 0; });
}

// If the system has no thread to give, jobs wait for one that is in use, and the next job tries again.
void borrowed_threads::add_thread(lock& hold) {
  ++threads_;
  ++free_threads_;
  hold.unlock();
  try {
    std::thread([this] { serve(); }).detach();
    hold.lock();
  } catch (const std::exception&) {
    hold.lock();
    --threads_;
    --free_threads_;
    thread_ended_.notify_all();
  }
}

void borrowed_threads::serve() {
  caf::detail::set_thread_name("troupe.borrowed");
  system().thread_started();
  const std::pair<int, int> priority = priority_of_thread();
  std::condition_variable woken;
  lock hold(lock_);
  for (bool is_reusable = true; is_reusable && wait_for_job(hold, woken);) {
    caf::resumable* const job = jobs_.front();
    jobs_.pop_front();
    if (--free_threads_ == 0) add_thread(hold);
    hold.unlock();
    run_until_empty(job, unit_of_jobs_);
    // A priority that a job has lowered cannot be raised again.
    is_reusable = priority_of_thread() == priority;
    hold.lock();
    is_reusable = is_reusable || free_threads_ == 0;
    ++free_threads_;
  }
  system().thread_terminates();
  --free_threads_;
  --threads_;
  thread_ended_.notify_all();
}

// Returns false if the thread is to end.
bool borrowed_threads::wait_for_job(lock& hold, std::condition_variable& woken) {
  while (jobs_.empty()) {
    if (is_stopping_) return false;
    sleepers_.push_back(&woken);
    woken.wait_for(hold, idle_time_);
    const bool was_needed = std::erase(sleepers_, &woken) == 0;
    if (!was_needed && jobs_.empty() && free_threads_ > min_free_threads) return false;
  }
  return true;
}

}  // namespace troupe::detail
