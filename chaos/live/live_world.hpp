#pragma once

#include "chaos/engine/world/world.hpp"
#include "chaos/live/event_loop.hpp"
#include "chaos/live/live_machine.hpp"
#include "chaos/live/watchdog.hpp"

namespace troupe::chaos {

/// A world that runs in real time. The thread that plays the scenario runs the event loop. The
/// destructor of each kind of live world switches all faults off, because they use its nodes.
class live_world : public world {
 public:
  /// Starts the watchdog. Must be called before any other thread is started.
  live_world(std::uint64_t seed, std::uint32_t nodes)
      : world(seed, threading::multiple), node_count_(nodes) {}

  [[nodiscard]] std::uint32_t nodes() const noexcept final { return node_count_; }
  [[nodiscard]] run_clock& clock() noexcept override { return loop_; }
  [[nodiscard]] machine_controls& machine() override { return machine_; }

 protected:
  [[nodiscard]] event_loop& loop() noexcept { return loop_; }
  [[nodiscard]] watchdog& fault_watchdog() noexcept { return watchdog_; }

 private:
  const std::uint32_t node_count_;
  watchdog watchdog_;
  event_loop loop_;
  live_machine machine_{watchdog_};
};

}  // namespace troupe::chaos
