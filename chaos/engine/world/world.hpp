#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "chaos/engine/world/faulty_world.hpp"
#include "chaos/engine/world/open_jobs.hpp"

namespace troupe::chaos {

/// The environment in which a scenario is played: nodes and faults. One kind of world is simulated,
/// the others are live.
class world : public faulty_world {
 public:
  using faulty_world::faulty_world;

  [[nodiscard]] virtual std::uint32_t nodes() const noexcept = 0;

  /// Starts all nodes and waits until they are ready. Throws std::runtime_error if a node does not
  /// start.
  virtual void start() = 0;
  /// Stops all nodes in an orderly way. Waits until they have ended or a timeout has passed.
  virtual void stop() = 0;

  /// The number of running actors (or processes) of all nodes and of the harness.
  [[nodiscard]] virtual std::size_t actors_running() = 0;
  [[nodiscard]] virtual open_jobs count_jobs() = 0;
  /// What actors still hold, though all requests have ended. Also empty if the world cannot tell.
  [[nodiscard]] virtual std::vector<std::string> held_resources() { return {}; }
  /// See `run_result::counters`. Also empty if the world cannot tell.
  [[nodiscard]] virtual std::map<std::string, double> counters() { return {}; }
  /// Breaker probes whose outcome was never reported. Also 0 if the world cannot measure it.
  [[nodiscard]] virtual double probes_lost() { return 0; }
};

}  // namespace troupe::chaos
