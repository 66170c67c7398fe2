#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "chaos/engine/verdict/verdict.hpp"

namespace troupe::chaos {

struct run_options {
  std::uint64_t seed = 1;
  bool with_faults = true;         // false for the control run of the same seed
  std::uint64_t last_request = 0;  // clients stop after this request; 0 means never
  // Simulated: unless it is 0, the run is the same until an actor first dies, and then goes on with this
  // other order of the actors.
  std::uint64_t interleaving = 0;
  std::uint64_t trace = 0;  // number of the request to trace; 0 means none
  std::function<void(const std::string&)> on_phase = {};  // called at the start of each phase
};

/// The results of a run.
struct run_result {
  run_report report;
  run_history history;
  // Simulated: the sum of each counter over all nodes, by name and the labels that name no actor.
  std::map<std::string, double> counters;
  std::uint64_t log_hash = 0;
  std::uint64_t events = 0;
  std::string played = "simulated";  // or own, child, attached
  // Live: the times from a kill to the next incarnation.
  std::map<actor_kind, std::vector<duration>> serving;
  // Live, in this process: heap in use before and after the faults, in bytes and without the
  // history.
  std::uint64_t heap_before = 0;
  std::uint64_t heap_after = 0;
  double simulated_seconds = 0;
  double real_seconds = 0;
  double judging_seconds = 0;  // the part of `real_seconds` that the evaluation takes
};

}  // namespace troupe::chaos
