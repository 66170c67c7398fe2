#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>

#include <caf/scoped_execution_unit.hpp>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <vector>

namespace troupe::detail {

/// Runs actors that may block, each on a thread that it has until its mailbox is empty. No actor waits for another
/// one's thread: whoever takes the last free thread starts a further one. Beyond two, a free thread ends after
/// `idle_time`. Thread-safe.
class borrowed_threads final : public caf::execution_unit {
 public:
  explicit borrowed_threads(caf::actor_system& system, duration idle_time = std::chrono::seconds(2))
      : execution_unit(&system), idle_time_(idle_time) {}
  ~borrowed_threads() override { stop(); }
  borrowed_threads(const borrowed_threads&) = delete;
  borrowed_threads& operator=(const borrowed_threads&) = delete;

  void exec_later(caf::resumable* job) override;
  /// Waits until all jobs are done and all threads have ended.
  void stop();

 private:
  using lock = std::unique_lock<std::mutex>;

  void add_thread(lock& hold);
  void serve();
  [[nodiscard]] bool wait_for_job(lock& hold, std::condition_variable& woken);

  const duration idle_time_;
  // An actor keeps it between its turns, and passes it to those that it spawns. So it must outlast each thread.
  caf::scoped_execution_unit unit_of_jobs_{&system()};
  std::mutex lock_;
  std::deque<caf::resumable*> jobs_;
  // The last one is woken first, so that the others can end.
  std::vector<std::condition_variable*> sleepers_;
  std::size_t threads_ = 0;
  std::size_t free_threads_ = 0;  // that run no job
  bool is_stopping_ = false;
  std::condition_variable thread_ended_;
};

}  // namespace troupe::detail
