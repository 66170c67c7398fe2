#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/error.hpp>

#include <cstdint>

// What the runtime does about a failed call (docs/reference/failures.md). Nothing else decides by a code or a text.

namespace troupe {

/// Where a failure has begun. It stays when a handler passes the error on. The numbers travel between nodes and processes.
enum class detail::failure_cause : std::uint8_t {
  unknown = 0,  // The code says all.
  handler = 1,
  limit = 2,      // a queue, a rate limit, admission, a bulkhead or shedding
  breaker = 3,    // It is open.
  validator = 4,  // or another interceptor of the program
  conversion = 5,
  link = 6,  // A node was lost while it had the request.
  store = 7,
  circle = 8,            // Keys wait for each other.
  quarantine = 9,        // An operator has dropped the request.
  kept_response = 10,    // The request has succeeded before, and its response is gone.
  too_little_time = 11,  // Its caller or a queue has left the handler too little of the deadline.
  server_state = 12,  // Another server refuses it for now, for a conflict or for its credentials.
  route = 13,         // The way to another node: its limits, or no member that takes the call.
  ended_actor = 14,   // A spawned actor has ended, or the receiver of a notice.
  reused_key = 15,    // Its idempotency key belongs to another request.
};
using detail::failure_cause;

/// A number of a later release gives `unknown`.
[[nodiscard]] failure_cause cause_of_number(std::uint32_t number) noexcept;

[[nodiscard]] inline error caused_by(failure_cause cause, error failure) noexcept {
  failure.cause = cause;
  failure.is_passed_on = false;
  return failure;
}

/// For each error that a handler returns, once.
[[nodiscard]] inline error from_handler(error failure) noexcept {
  failure.is_passed_on = failure.cause != failure_cause::unknown;
  if (!failure.is_passed_on) failure.cause = failure_cause::handler;
  return failure;
}

/// Whether the cause has struck this very call, and not one that its handler has made.
[[nodiscard]] inline bool is_caused_by(failure_cause cause, const error& failure) noexcept {
  return failure.cause == cause && !failure.is_passed_on;
}

/// What a notice gets that nobody needs any more. It is no lost message.
[[nodiscard]] inline error unwanted_notice() {
  return caused_by(failure_cause::ended_actor, {errc::cancelled, "the watch has ended"});
}
[[nodiscard]] inline bool is_unwanted_notice(const error& failure) noexcept {
  return failure.code == errc::cancelled && is_caused_by(failure_cause::ended_actor, failure);
}

/// Whom a failure counts against.
enum class blame : std::uint8_t {
  nobody,   // or its caller
  load,     // the service's objective and health
  service,  // those, and its breaker, its worker, its node and its key
};

struct failure_verdict {
  bool is_final = false;        // The request is refused, and would be refused again.
  bool is_kept = false;         // A stored key repeats it for the same idempotency key.
  bool uses_attempt = false;    // Otherwise background work waits, and tries again for free.
  bool goes_elsewhere = false;  // Another node may get the call.
  bool has_fallback = false;
  blame counts_against = blame::nobody;
  bool is_poison = false;  // Only other code could handle it, so a pipeline does not repeat it.
  bool has_grace = false;  // It may be the item or an outage, and only time can tell a pipeline.
};

/// All members are empty for a success.
[[nodiscard]] failure_verdict verdict_on(const error& failure) noexcept;

/// `counts_against` for a breaker, and for the ejection of workers and nodes.
[[nodiscard]] call_outcome evidence_in(const error& failure) noexcept;

}  // namespace troupe
