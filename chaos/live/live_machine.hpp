#pragma once

#include "chaos/engine/system/system_under_test.hpp"
#include "chaos/live/watchdog.hpp"

namespace troupe::chaos {

/// Puts this machine under load with processes of its own. The watchdog ends them with this
/// program.
class live_machine : public machine_controls {
 public:
  explicit live_machine(watchdog& watchdog) : watchdog_(watchdog) {}

  [[nodiscard]] std::unique_ptr<machine_load> burn_cpu(std::uint32_t processes) override;
  /// Takes at most half of the available memory: the machine shall be under pressure, not fail.
  [[nodiscard]] std::unique_ptr<machine_load> occupy_memory(std::uint64_t bytes) override;

 private:
  watchdog& watchdog_;
};

}  // namespace troupe::chaos
