#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <iterator>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// The jobs of a fixed set of threads.
///
/// A thread executes the jobs that it adds itself, because to wake up another thread takes longer
/// than most jobs. While threads are idle, one of them watches the queues of the busy ones, and takes
/// half of a queue in which a job has waited for `patience` or longer. It also takes half of a queue
/// whose thread it finds in one job for a 25th of that time, and looks for such a queue without a pause
/// when it has just become idle. So does every other thread before it sleeps. While no thread is idle, the busy
/// ones take jobs that have waited four times as long. Jobs that other threads add go to any idle thread at once.
template <class Job>
class job_queues {
 public:
  explicit job_queues(std::size_t threads, duration patience = std::chrono::microseconds(100))
      : patience_(patience), own_(threads), seen_(threads), is_watched_(threads == 1) {
    for (own_queue& each : own_) each.seen_first.resize(threads);
  }

  /// For threads outside of the set. If `prefers_idle_thread`, no busy thread takes the job while an idle one wakes up.
  void add(Job* job, bool prefers_idle_thread = false) {
    std::unique_lock hold(lock_);
    shared_.push_back(job);
    const bool has_sleeper = claim_sleeper();
    if (!prefers_idle_thread || !(has_sleeper || (is_watched_ && own_.size() > 1)))
      shared_size_ = shared_.size();
    hold.unlock();
    (has_sleeper ? sleepers_ : watcher_).notify_one();
  }

  /// For the thread with this number.
  void add_own(std::size_t thread, Job* job) {
    auto& own = own_[thread];
    {
      const std::lock_guard hold(own.lock);
      own.jobs.push_back(job);
      ++own.added;
      own.first.store(own.taken + 1, std::memory_order_relaxed);
    }
    if (is_watched_ || sleeping_ == 0) return;
    const std::lock_guard hold(lock_);
    if (claim_sleeper()) sleepers_.notify_one();
  }

  /// Removes the next job for the thread with this number. Blocks until there is one.
  [[nodiscard]] Job* next(std::size_t thread) {
    constexpr std::uint32_t turns_between_checks = 64;
    auto& own = own_[thread];
    ++own.turns;
    // A thread that is busy for ever must not keep its jobs, even if no other thread is ever idle.
    if (own.turns % turns_between_checks == 0 && !is_watched_) take_overdue_jobs(own);
    // Jobs of busy threads must not keep the shared ones waiting for ever.
    const bool prefers_shared = own.turns % 2 == 1;
    if (!prefers_shared || shared_size_ == 0) {
      if (auto* job = take_first(own)) return job;
    }
    if (is_watched_) search(thread);
    std::unique_lock hold(lock_);
    while (shared_.empty()) {
      if (auto* job = take_first(own)) return job;
      if (is_watched_) {
        ++sleeping_;
        sleep(hold);
      } else {
        watch(hold, own);
      }
    }
    return take_shared();
  }

  /// Removes any job, or returns null if there is none.
  [[nodiscard]] Job* remove_any() {
    for (auto& each : own_) {
      if (auto* job = take_first(each)) return job;
    }
    const std::lock_guard hold(lock_);
    return shared_.empty() ? nullptr : take_shared();
  }

 private:
  struct alignas(64) own_queue {  // a cache line of its own
    spin_lock lock;               // may be locked while `lock_` is held, not the other way round
    std::deque<Job*> jobs;
    std::uint64_t added = 0;  // in all
    std::uint64_t taken = 0;
    std::atomic<std::uint64_t> first =
        0;  // the number of the first job, or 0; for a look without the lock
    std::vector<std::uint64_t> seen_first;  // of each queue, at this thread's last look
    std::uint32_t turns = 0;  // calls of `next`; only the thread itself uses it, without the lock
  };

  /// Requires the lock of the queue, like `take_half`.
  static void count_taken(own_queue& queue, std::size_t jobs) {
    queue.taken += jobs;
    queue.first.store(queue.jobs.empty() ? 0 : queue.taken + 1, std::memory_order_relaxed);
  }

  static std::vector<Job*> take_half(own_queue& queue) {
    const auto middle = queue.jobs.end() - std::ssize(queue.jobs) / 2;
    std::vector<Job*> older(queue.jobs.begin(), middle);
    queue.jobs.erase(queue.jobs.begin(), middle);
    count_taken(queue, older.size());
    return older;
  }

  static Job* take_first(own_queue& queue) {
    const std::lock_guard hold(queue.lock);
    if (queue.jobs.empty()) return nullptr;
    auto* job = queue.jobs.front();
    queue.jobs.pop_front();
    count_taken(queue, 1);
    return job;
  }

  /// For a busy thread. Its turns may be so short that another thread which is only interrupted would lose its jobs,
  /// and be idle when it comes back.
  [[gnu::noinline]] void take_overdue_jobs(own_queue& own) {
    const time_point now = std::chrono::steady_clock::now();
    if (now < next_check_.load(std::memory_order_relaxed)) return;
    next_check_.store(now + 4 * patience_, std::memory_order_relaxed);
    const std::lock_guard hold(lock_);
    check_queues(own);
  }

  /// Requires `lock_`, and a shared job.
  Job* take_shared() {
    auto* job = shared_.front();
    shared_.pop_front();
    shared_size_ = shared_.size();
    return job;
  }

  /// Chooses a sleeping thread, which the caller must notify. Returns false if there is none.
  bool claim_sleeper() {
    if (sleeping_ == 0) return false;
    --sleeping_;
    ++woken_up_;
    return true;
  }

  void sleep(std::unique_lock<std::mutex>& hold) {
    sleepers_.wait(hold, [this] { return woken_up_ > 0; });
    --woken_up_;
  }

  /// For an idle thread beside the watcher. Returns at once if no thread is busy.
  void search(std::size_t thread) {
    constexpr int max_looks = 25;
    ++searching_;
    for (int look = 0; look < max_looks && shared_size_ == 0 && own_[thread].first == 0; ++look) {
      if (sleeping_ + searching_ + (is_watched_ ? 1U : 0U) >= own_.size()) break;
      if (look > 0) pause(patience_ / 50);
      steal(thread);
    }
    --searching_;
  }

  /// Takes half of a queue whose first job is the same as at the last look. Each thread begins at its neighbour.
  void steal(std::size_t thread) {
    for (std::size_t step = 1; step < own_.size(); ++step) {
      const std::size_t other = (thread + step) % own_.size();
      own_queue& queue = own_[other];
      const std::uint64_t first = queue.first.load(std::memory_order_relaxed);
      if (std::exchange(own_[thread].seen_first[other], first) != first || first == 0) continue;
      std::unique_lock hold(queue.lock);
      if (queue.first != first) continue;
      const std::vector<Job*> stolen = take_half(queue);
      hold.unlock();
      for (Job* job : stolen) add_own(thread, job);
      return;
    }
  }

  void pause(duration time) const {
    const time_point end = std::chrono::steady_clock::now() + time;
    while (shared_size_ == 0 && std::chrono::steady_clock::now() < end) std::this_thread::yield();
  }

  enum class activity : std::uint8_t { none, some, overdue };

  /// Returns when there may be a job for this thread.
  void watch(std::unique_lock<std::mutex>& hold, own_queue& own) {
    constexpr int quiet_checks = 10;
    constexpr int eager_probes = 8;
    is_watched_ = true;
    auto found = activity::none;
    for (int probes = 0; probes < eager_probes && found != activity::overdue; ++probes)
      found = probe(hold, own);
    // While all others sleep, there is nobody to watch. One that begins to add jobs wakes up a sleeper.
    const bool is_alone = found == activity::none && sleeping_ + 1 == own_.size();
    for (int quiet = is_alone ? quiet_checks : 0;
         shared_.empty() && quiet < quiet_checks && found != activity::overdue;) {
      watcher_.wait_for(hold, patience_);
      found = check_queues(own);
      if (found == activity::some) found = std::max(found, probe(hold, own));
      quiet = found == activity::none ? quiet + 1 : 0;
    }
    // From here on, a thread that adds a job of its own wakes up a sleeper. The last check finds the
    // jobs that were added before. The order of these steps matters.
    ++sleeping_;
    is_watched_ = false;
    if (shared_.empty() && found == activity::none && check_queues(own) == activity::none) {
      return sleep(hold);
    }
    --sleeping_;
    if (has_own_jobs() && claim_sleeper()) sleepers_.notify_one();
  }

  /// Checks the queues twice within a short time, if another thread is busy. A sleep would take too long.
  activity probe(std::unique_lock<std::mutex>& hold, own_queue& own) {
    if (!shared_.empty() || sleeping_ + 1 == own_.size()) return activity::none;
    for (std::size_t n = 0; n < own_.size(); ++n) {
      const std::lock_guard hold_queue(own_[n].lock);
      // Only the first job counts as seen, so a thread that begins another job loses none.
      seen_[n] = std::min(own_[n].added, own_[n].taken + 1);
    }
    hold.unlock();
    pause(patience_ / 25);
    hold.lock();
    return shared_.empty() ? check_queues(own) : activity::none;
  }

  [[nodiscard]] bool has_own_jobs() {
    return std::ranges::any_of(own_, [](own_queue& each) {
      const std::lock_guard hold(each.lock);
      return !each.jobs.empty();
    });
  }

  /// Moves jobs that have waited since the check before this one to `own`.
  activity check_queues(own_queue& own) {
    auto found = activity::none;
    for (std::size_t n = 0; n < own_.size(); ++n) {
      auto& queue = own_[n];
      if (&queue == &own) continue;
      std::vector<Job*> overdue;
      {
        const std::lock_guard hold(queue.lock);
        // A job from before the last check still waits.
        if (queue.taken < seen_[n]) overdue = take_half(queue);
        if (std::exchange(seen_[n], queue.added) != queue.added) found = activity::some;
      }
      if (overdue.empty()) continue;
      const std::lock_guard hold(own.lock);
      own.jobs.insert(own.jobs.end(), overdue.begin(), overdue.end());
      own.added += overdue.size();
      own.first = own.taken + 1;
      return activity::overdue;
    }
    return found;
  }

  const duration patience_;
  std::vector<own_queue> own_;

  std::mutex lock_;
  std::deque<Job*> shared_;
  std::atomic<std::size_t> shared_size_ = 0;
  std::atomic<time_point> next_check_ = time_point{};  // by a busy thread
  std::vector<std::uint64_t> seen_;  // `own_queue::added` at the last check
  std::condition_variable watcher_;
  std::condition_variable sleepers_;
  std::atomic<std::uint32_t> sleeping_ = 0;
  std::atomic<std::uint32_t> searching_ = 0;
  std::uint32_t woken_up_ = 0;    // threads that were notified and have not continued yet
  std::atomic<bool> is_watched_;  // always true for a single thread: nobody is there to help it
};

}  // namespace troupe::detail
