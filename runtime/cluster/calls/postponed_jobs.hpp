#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {

/// Jobs for the pool that wait while a busy actor adds to their work, so that a thread is woken once for all of it.
class postponed_jobs {
 public:
  /// While it exists, `run` on this thread adds to `jobs`.
  class scope {
   public:
    explicit scope(postponed_jobs& jobs) noexcept : outer_(std::exchange(of_thread, &jobs)) {}
    ~scope() { of_thread = outer_; }
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;

   private:
    postponed_jobs* const outer_;
  };

  postponed_jobs() = default;
  ~postponed_jobs() { flush(); }
  postponed_jobs(const postponed_jobs&) = delete;
  postponed_jobs& operator=(const postponed_jobs&) = delete;

  /// Like `run_off_links`.
  static void run(std::function<void()> job) {
    if (of_thread == nullptr) return detail::run_off_links(std::move(job));
    of_thread->jobs_.push_back(std::move(job));
  }
  void flush() {
    for (std::function<void()>& job : std::exchange(jobs_, {}))
      detail::run_off_links(std::move(job));
  }

 private:
  static inline constinit thread_local postponed_jobs* of_thread = nullptr;
  std::vector<std::function<void()>> jobs_;
};

}  // namespace troupe::cluster
