#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "actors/modules/rollouts/participants.hpp"

// What nodes report about worker processes during a canary. Crashes are rare, so it covers all steps so far.

namespace troupe::rollouts {

struct arm_workers {
  std::uint64_t calls = 0;
  double process_seconds = 0;
  std::uint64_t crashes = 0;  // see `worker_usage::independent_crashes`
  store_time last_crash{0};
  std::uint64_t resident_bytes = 0;  // at present
  // The most that one process has gained since it was ready, which may have been before the rollout.
  std::uint64_t max_growth_bytes = 0;
  bool is_elsewhere = false;  // Only other nodes run the version.

  friend bool operator==(const arm_workers&, const arm_workers&) = default;
};

/// The processes of the canary on one node are growing.
struct memory_growth {
  std::uint64_t bytes = 0;      // the most that one of them has gained since it was ready
  double bytes_per_second = 0;  // of all together
  double seconds_left = 0;      // at that rate, until one meets its limit or the node has no memory
  bool is_steady = false;       // That one has grown for long enough, and does not level off.

  friend bool operator==(const memory_growth&, const memory_growth&) = default;
};

struct worker_report {
  store_time seen{0};
  arm_workers active = {};
  arm_workers canary = {};
  std::optional<memory_growth> growth = {};

  friend bool operator==(const worker_report&, const worker_report&) = default;
};

/// By the ids of the nodes' starts.
using worker_reports = std::map<std::string, worker_report>;

}  // namespace troupe::rollouts
