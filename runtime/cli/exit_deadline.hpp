#pragma once

#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <string>
#include <thread>

namespace troupe::cli {

/// Ends the process with status 1 unless this object is destroyed in time. A thread that computes
/// cannot be interrupted, so without this a single handler could keep a node from ending.
class exit_deadline {
 public:
  exit_deadline(std::chrono::nanoseconds max_time, std::string last_words)
      : thread_([max_time, text = std::move(last_words)](const std::stop_token& stop) {
          std::mutex lock;
          std::unique_lock hold(lock);
          std::condition_variable_any().wait_for(hold, stop, max_time, [] { return false; });
          if (stop.stop_requested()) return;
          // The thread that is stuck may hold the lock of a stream.
          [[maybe_unused]] const auto written = ::write(STDERR_FILENO, text.data(), text.size());
          std::_Exit(1);
        }) {}

 private:
  std::jthread thread_;
};

}  // namespace troupe::cli
