#pragma once

#include <troupe/log.hpp>
#include <troupe/worker.hpp>

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "runtime/node/deadline_list.hpp"

namespace troupe::detail {

/// What one incarnation of a worker is doing, as the watchdog sees it.
struct alignas(64)
    worker_activity {  // Its worker writes it for each handler, so it shares no cache line.
  static constexpr time_point idle = time_point::max();

  std::string path;
  bool shares_thread = true;
  duration hang_time{0};  // see `service_options`
  // The watchdog calls each of these once at most.
  std::function<void()> stop = {};
  std::function<void()> give_up = {};
  // The worker sets these while a handler runs.
  std::atomic<time_point> begun = idle;
  std::atomic<time_point> deadline = idle;
};

/// The open calls of one service, as the watchdog sees them.
class watched_calls : public interface {
 public:
  /// Ends those whose deadline is not after `latest_deadline`. Returns the earliest deadline of the others.
  virtual time_point end_calls(time_point latest_deadline, const error& reason) = 0;
};

/// Work that is too quick to read the clock or to wake other threads, and leaves both to the watchdog.
class ticked_work : public interface {
 public:
  /// Runs no handler. Returns whether it wants the next tick too.
  virtual bool tick(time_point now) = 0;
};

/// A thread beside the actors of a node that keeps the promises which they cannot keep while code of the
/// program holds their thread. It ends calls whose router cannot run, and gives up workers that hang.
/// Thread-safe.
class watchdog {
 public:
  using callback = deadline_list::callback;

  /// Beyond this many, no further worker is replaced and the node is not live.
  static constexpr std::uint32_t max_hung_threads = 32;
  /// A call is ended this long after its deadline if a handler holds a shared thread,
  static constexpr duration held_grace = std::chrono::milliseconds(10);
  /// and else after this time. A handler that runs this long is named in the log.
  static constexpr duration period = std::chrono::milliseconds(100);
  static constexpr duration tick_period = std::chrono::milliseconds(1);
  static constexpr duration stall_time = std::chrono::seconds(20);
  static constexpr const char* stall_reason = "all shared threads have been held for 20 s";

  using executor = std::function<void(std::function<void()>)>;

  /// `pool` runs a function on a shared thread. It is not used after `stop`.
  explicit watchdog(logger log, executor pool = {})
      : log_(std::move(log)), pool_(std::move(pool)) {}
  ~watchdog() { stop(); }
  watchdog(const watchdog&) = delete;
  watchdog& operator=(const watchdog&) = delete;

  /// Starts the thread, unless it runs or was stopped.
  void start();
  /// Ends the thread, and the calls that are left with `stopping`.
  void stop();

  /// Watches them for as long as the object exists. `expect` must follow each call that is added to it.
  void add_calls(const std::shared_ptr<watched_calls>& added);
  void expect(time_point deadline) {
    if (deadline < next_check_.load() - held_grace) check_by(deadline + held_grace);
  }

  /// Keeps the callback of a call that has not reached a local service. `take` must follow exactly once, with the
  /// returned index.
  [[nodiscard]] std::uint32_t add_call(time_point deadline, callback&& done);
  /// Returns the callback, which is empty if the watchdog has called it.
  [[nodiscard]] callback take(std::uint32_t index);

  /// Watches a worker for as long as the object exists.
  void add_worker(const std::shared_ptr<const worker_activity>& added);

  /// The work gets ticks until it declines or is destroyed. An idle node has none. Asking twice doubles nothing.
  void start_ticks(const std::shared_ptr<ticked_work>& work);

  /// Does what is due, and returns when to call it again. Only one thread calls it.
  time_point check(time_point now);

  /// Whether a job has waited `stall_time` for a shared thread, and still waits.
  [[nodiscard]] bool is_stalled() const noexcept { return is_stalled_; }
  /// The threads that were given up, or would have been, and have not come back.
  [[nodiscard]] std::uint32_t hung_threads() const noexcept { return hung_threads_; }
  [[nodiscard]] std::uint64_t workers_given_up() const noexcept { return workers_given_up_; }

 private:
  struct watched_worker {
    enum class phase : std::uint8_t { running, told_to_stop, given_up };

    std::weak_ptr<const worker_activity> activity;
    phase reached = phase::running;
    time_point next_report = {};
  };

  void run();
  void tick(std::unique_lock<std::mutex>& hold, time_point now);
  void check_by(time_point due);
  void check_pool(time_point now);
  /// Returns whether a handler holds a shared thread.
  [[nodiscard]] bool check_workers(time_point now);
  [[nodiscard]] bool holds_thread(watched_worker& worker, const worker_activity& activity,
                                  time_point now) const;
  [[nodiscard]] bool is_hung(watched_worker& worker, const worker_activity& activity,
                             time_point now, bool may_replace);
  time_point end_calls(time_point latest_deadline, const error& reason);

  const logger log_;
  const executor pool_;
  std::mutex lock_;
  std::condition_variable changed_;
  std::deque<deadline_list::entry> calls_;
  deadline_list deadlines_;          // of those that are not free
  std::vector<std::uint32_t> free_;  // indexes of `calls_`
  std::vector<watched_worker> new_workers_;
  std::vector<std::weak_ptr<watched_calls>> services_;
  std::atomic<time_point> next_check_ = time_point::max();  // is written under the lock
  std::set<std::weak_ptr<ticked_work>, std::owner_less<>> ticked_;
  time_point next_tick_ = time_point::max();
  bool is_stopped_ = false;
  std::thread thread_;

  std::vector<watched_worker> workers_;  // only `check` uses them
  time_point probe_sent_ = {};
  const std::shared_ptr<std::atomic<bool>> is_probe_waiting_ =
      std::make_shared<std::atomic<bool>>();
  std::atomic<bool> is_stalled_ = false;
  std::atomic<std::uint32_t> hung_threads_ = 0;
  std::atomic<std::uint64_t> workers_given_up_ = 0;
};

}  // namespace troupe::detail
