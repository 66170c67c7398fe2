#pragma once

#include <cstdint>
#include <mutex>

namespace troupe::chaos {

enum class threading : std::uint8_t { single, multiple };

/// Protects the faults and the history of a run. In a live run, messages pass on the threads of the
/// nodes. A simulation has only one thread, so there the lock does nothing. It is recursive,
/// because a fault that acts may cause events and further faults.
class run_lock {
 public:
  explicit run_lock(threading threads) : is_needed_(threads == threading::multiple) {}

  void lock() {
    if (is_needed_) mutex_.lock();
  }
  void unlock() {
    if (is_needed_) mutex_.unlock();
  }

 private:
  const bool is_needed_;
  std::recursive_mutex mutex_;
};

}  // namespace troupe::chaos
