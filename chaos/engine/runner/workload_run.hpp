#pragma once

#include <troupe/interface.hpp>

#include "chaos/engine/verdict/invariants.hpp"

namespace troupe::chaos {

/// The clients and the operator of a workload in one run. The functions are called in this order.
class workload_run : public interface {
 public:
  /// The world has started. No phase has begun.
  virtual void install() {}
  /// Sends requests from now on, and records them in the history.
  virtual void start_load() = 0;
  virtual void stop_load() = 0;
  /// All faults and requests have ended, and the nodes still run.
  virtual void measure(run_measurements& measurements) = 0;
  /// Plays the drills of the scenario. Only in simulations.
  virtual void drill() {}
};

}  // namespace troupe::chaos
