#pragma once

#include <cstdint>

namespace troupe::routing {

/// Totals of one router. Every accepted job is counted in exactly one of `answered`, `failed`,
/// `poisoned`, `expired` and `abandoned` when it ends.
struct router_counters {
  std::uint64_t accepted = 0;
  std::uint64_t answered = 0;  // a worker answered with a result
  std::uint64_t failed = 0;    // a worker answered with an error
  std::uint64_t poisoned = 0;  // the job killed too many workers
  std::uint64_t expired = 0;   // the deadline passed first
  // No worker was left, the job was sent too often, it could not be tried again, or the router
  // stopped.
  std::uint64_t abandoned = 0;
  std::uint64_t refused = 0;      // rejected for any reason other than quarantine
  std::uint64_t quarantined = 0;  // rejected because the same content was poisonous before
  std::uint64_t crashes = 0;      // how often jobs killed their worker
  std::uint64_t reissued = 0;     // queued again because the worker died of this or an earlier job
  std::uint64_t late = 0;         // answers to jobs that had already ended
  std::uint64_t retried = 0;      // part of `reissued`: the job itself killed its worker
  std::uint64_t not_retried = 0;  // part of `abandoned`: the retry budget was spent
  std::uint64_t hedged = 0;       // also sent to a second worker because the first was slow
  std::uint64_t hedges_won = 0;   // part of `hedged`: the second worker answered first
};

}  // namespace troupe::routing
