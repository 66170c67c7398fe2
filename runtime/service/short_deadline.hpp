#pragma once

#include <troupe/interceptor.hpp>

#include <memory>

namespace troupe::detail {

class breaker_gate;

/// Whether a call has failed only because its caller left it less than half of the time that the service
/// promises. That says nothing about the service. A call that arrives long after its deadline has waited
/// inside of the node, so it does count.
[[nodiscard]] inline bool has_missed_short_deadline(const intercepted_call& call,
                                                    const call_response& response,
                                                    duration promised_latency) {
  return response.failure().code == errc::deadline_exceeded &&
         call.deadline() < call.arrival() + promised_latency / 2 &&
         call.deadline() > call.arrival() - promised_latency / 2;
}

/// Returns the breaker as an interceptor for which such calls are no failures. `breaker` may be null.
[[nodiscard]] std::shared_ptr<interceptor> ignoring_short_deadlines(
    const std::shared_ptr<breaker_gate>& breaker, duration promised_latency);

}  // namespace troupe::detail
