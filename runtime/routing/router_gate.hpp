#pragma once

#include <troupe/interface.hpp>

#include <troupe/breaker_state.hpp>
#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>

namespace troupe::routing {

/// Stands in front of a router, usually with a circuit breaker: it decides whether the router may
/// accept a job at all, and learns how each job ended. Only the router calls it, and waits for it, so
/// the functions must be fast.
class router_gate : public interface {
 public:
  /// Returns a permit for one job, or an error if the job must be rejected.
  [[nodiscard]] virtual result<breaker_permit> enter(time_point deadline, time_point now) = 0;
  /// Called exactly once for each permit. `outcome` is `none` if a worker responded with a result,
  /// and `cancelled` if the router did not accept the job.
  virtual void leave(const breaker_permit& permit, errc outcome, duration elapsed,
                     time_point now) = 0;
  /// Counts a request that was rejected. That says nothing about the workers, so no breaker learns of it.
  virtual void count_failure() = 0;
};

}  // namespace troupe::routing
