#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>

namespace troupe::cluster {

/// Like `run_off_links`, but one function at a time and in their order. Thread-safe.
class ordered_jobs : public std::enable_shared_from_this<ordered_jobs> {
 public:
  void run(std::function<void()> job);

 private:
  void run_all();

  std::mutex lock_;  // The thread of the links adds, and one of the pool removes.
  std::deque<std::function<void()>> jobs_;  // The first one runs.
};

}  // namespace troupe::cluster
