#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/discovery.hpp>
#include "chaos/engine/world/faulty_world.hpp"
#include "chaos/engine/world/open_jobs.hpp"

namespace troupe::chaos {

/// Called with the outcome of a request and the time at which it arrived.
using outcome_callback = std::function<void(discovery_outcome outcome, time_point time)>;

/// The environment in which a scenario is played: nodes that discover protocols, clients that send
/// them requests, and faults. One kind of world is simulated, the others are live.
class world : public faulty_world {
 public:
  world(std::uint64_t seed, std::uint32_t nodes, threading threads)
      : faulty_world(seed, threads), node_count_(nodes) {}

  [[nodiscard]] std::uint32_t nodes() const noexcept { return node_count_; }

  /// Starts all nodes and waits until they are ready. Throws std::runtime_error if a node does not
  /// start.
  virtual void start() = 0;
  /// Stops all nodes in an orderly way. Waits until they have ended or a timeout has passed.
  virtual void stop() = 0;
  /// A client of `node` sends a request to it, or over a link to another node. `done` is called in
  /// `run_until` for each answer. There should be exactly one.
  virtual void submit(std::uint32_t node, std::uint32_t served_by, discovery_request request,
                      outcome_callback done) = 0;

  /// The number of running actors (or processes) of all nodes and of the harness.
  [[nodiscard]] virtual std::size_t actors_running() = 0;
  [[nodiscard]] virtual open_jobs count_jobs() = 0;
  /// What actors still hold, though all requests have ended. Also empty if the world cannot tell.
  [[nodiscard]] virtual std::vector<std::string> held_resources() { return {}; }
  /// By how much retries and hedges exceed the budget, at the router where this is worst. Also 0 if
  /// the world cannot measure it.
  [[nodiscard]] virtual double extra_attempts() { return 0; }
  /// How many answers were "whole", "partial", "cached", "failed" and "in time", by the metrics of the
  /// nodes. Also empty if the world cannot tell.
  [[nodiscard]] virtual std::map<std::string, double> answer_counts() { return {}; }
  /// See `run_result::counters`. Also empty if the world cannot tell.
  [[nodiscard]] virtual std::map<std::string, double> counters() { return {}; }
  /// Breaker probes whose outcome was never reported. Also 0 if the world cannot measure it.
  [[nodiscard]] virtual double probes_lost() { return 0; }

 private:
  const std::uint32_t node_count_;
};

}  // namespace troupe::chaos
