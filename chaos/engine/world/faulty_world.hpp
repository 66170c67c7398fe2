#pragma once

#include <cstdint>

#include "chaos/engine/system/system_under_test.hpp"
#include "chaos/engine/world/fault_injector.hpp"

namespace troupe::chaos {

/// A system under test together with the faults that are injected into it and the history of the
/// run. All times are on the clock of the run.
class faulty_world : public system_under_test {
 public:
  /// `threads` says whether messages pass on several threads.
  faulty_world(std::uint64_t seed, threading threads)
      : lock_(threads), faults_(seed, *this, recorder_, lock_) {}

  [[nodiscard]] fault_injector& faults() noexcept { return faults_; }
  [[nodiscard]] run_recorder& recorder() noexcept { return recorder_; }
  [[nodiscard]] run_history& history() noexcept { return recorder_.history(); }
  /// Protects the faults and the history in live worlds.
  [[nodiscard]] run_lock& lock() noexcept { return lock_; }

 private:
  run_lock lock_;
  run_recorder recorder_{lock_};
  fault_injector faults_;
};

}  // namespace troupe::chaos
