#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/module/caf.hpp>

#include <cstdint>

#include "messages/breaker.hpp"
#include "messages/discovery/cache.hpp"
#include "messages/discovery/sla_counts.hpp"
#include "messages/discovery/stage.hpp"

namespace troupe {

/// A request inside the node. Its deadline is a time of the local clock, and its input was hashed
/// once.
struct coordinator_job {
  discovery_request request;
  content_hash input;  // hash_of(*request.input)
  time_point accepted;
  time_point deadline;
  std::uint64_t cache_ticket = 0;  // not 0: recomputes a stale cache entry under this ticket
  bool background_completion =
      false;  // completes, for the cache, a result that was late for its caller

  /// No caller waits for the result: it is for the cache only.
  [[nodiscard]] bool is_background() const noexcept {
    return cache_ticket != 0 || background_completion;
  }
};

/// Returns whether `result` is a response to `job` at all. Callers check this and ignore other
/// results.
[[nodiscard]] inline bool belongs_to(const discovery_result_ptr& result,
                                     const coordinator_job& job) noexcept {
  return result && result->id == job.request.id && result->input == job.input &&
         result->mode == job.request.mode;
}

/// Tells a coordinator which router serves a stage from now on.
struct stage_route {
  stage_id stage = stage_id::statistics;
  stage_actor router;
};

/// Tells the receiver which actor is the cache shard number `shard` from now on.
struct cache_route {
  std::uint32_t shard = 0;
  cache_shard_actor actor;
};

using coordinator_actor =
    caf::typed_actor<caf::replies_to<coordinator_job>::with<discovery_result_ptr>,
                     caf::reacts_to<stage_route>, caf::reacts_to<cache_route>,
                     caf::reacts_to<breaker_route>, caf::reacts_to<breaker_update>,
                     caf::reacts_to<tick_atom>>;

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::coordinator_job)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::stage_route)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::cache_route)
