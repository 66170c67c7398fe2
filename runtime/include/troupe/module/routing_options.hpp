#pragma once

#include <troupe/ids.hpp>
#include <troupe/resilience/retry_backoff.hpp>
#include <troupe/resilience/retry_budget.hpp>

#include <chrono>
#include <cstdint>

namespace troupe::routing {

struct routing_options {
  // Jobs with a lower predicted cost go to pool workers.
  duration pool_cost = std::chrono::microseconds(200);
  std::uint32_t waiting_limit = 4096;     // jobs queued or parked
  std::uint32_t pool_depth = 8;           // jobs in flight per pool worker
  std::uint32_t detached_depth = 2;       // per detached worker: one runs, the next one waits
  std::uint32_t kills_limit = 2;          // a job that killed this many workers is poisonous
  std::uint32_t attempts_limit = 16;      // how often one job is sent at most
  std::uint32_t dead_letters_limit = 64;  // the latest are kept
  std::uint32_t quarantine_limit = 1024;  // poisonous contents that are remembered
  duration quarantine_time{0};            // how long they are remembered; 0 disables it
  resilience::retry_budget::options retries =
      {};  // for hedges and for jobs that killed their worker
  // The pause before a job that killed its worker is sent again. `attempts` is set to
  // the higher of the two limits of kills.
  resilience::retry_backoff backoff = {std::chrono::milliseconds(1), std::chrono::milliseconds(100),
                                       0};
  // A worker that has not answered a job gets its slot back after a second, because the job may have been
  // lost. Without this, no job waits behind one that hangs.
  bool reclaims_slots = true;
  std::uint32_t item_kills_limit = 2;  // in place of `kills_limit`, for a job that `is_item`

  [[nodiscard]] std::uint32_t kills_limit_of(bool is_item) const noexcept {
    return is_item ? item_kills_limit : kills_limit;
  }
};

}  // namespace troupe::routing
