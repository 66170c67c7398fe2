#pragma once

#include <troupe/interceptor.hpp>

namespace troupe::detail {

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

}  // namespace troupe::detail
