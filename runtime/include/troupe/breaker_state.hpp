#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <string_view>
#include <vector>

namespace troupe {

/// The state of a circuit breaker. The transitions are described in
/// runtime/include/troupe/resilience/circuit_breaker.hpp.
enum class breaker_state : std::uint8_t { closed, open, half_open, forced_open, forced_closed };

[[nodiscard]] std::string_view to_string(breaker_state state) noexcept;

/// The outcome of a call, as evidence about the dependency.
enum class call_outcome : std::uint8_t {
  succeeded,
  failed,
  ignored,  // no evidence about the dependency: cancelled, the caller died, bad input
  // The dependency is unresponsive: for far longer than this call should take, it has answered
  // neither this call nor any other.
  silent
};

[[nodiscard]] std::string_view to_string(call_outcome outcome) noexcept;

/// A copy of a breaker's state that its callers keep, so that a closed breaker costs them no round
/// trip.
struct breaker_view {
  enum class permission : std::uint8_t {
    allowed,
    permit_needed,  // only callers with a permit may call
    rejected
  };

  breaker_state state = breaker_state::closed;
  std::uint64_t generation = 0;  // identifies this state; reports about calls repeat it
  time_point retry_at;           // open: the time from which the breaker permits trial calls

  [[nodiscard]] permission permission_at(time_point now) const noexcept {
    switch (state) {
      case breaker_state::closed:
      case breaker_state::forced_closed: return permission::allowed;
      case breaker_state::half_open: return permission::permit_needed;
      case breaker_state::open:
        return now < retry_at ? permission::rejected : permission::permit_needed;
      case breaker_state::forced_open: break;
    }
    return permission::rejected;
  }

  friend bool operator==(const breaker_view&, const breaker_view&) = default;
};

/// Permission for one call.
struct breaker_permit {
  std::uint64_t generation = 0;
  std::uint64_t probe = 0;  // number of the trial call; 0 unless the breaker is half open

  friend bool operator==(const breaker_permit&, const breaker_permit&) = default;
};

/// The result of one finished call.
struct call_sample {
  call_outcome outcome = call_outcome::succeeded;
  duration elapsed{0};
  duration expected{0};  // how long the call should have taken; 0 means unknown

  friend bool operator==(const call_sample&, const call_sample&) = default;
};

/// Returns a permit and reports the result of its call.
struct permit_return {
  breaker_permit permit;
  call_sample call;

  friend bool operator==(const permit_return&, const permit_return&) = default;
};

/// Results of calls that were made without a permit, all in one state of the breaker.
struct call_samples {
  std::uint64_t generation = 0;
  std::vector<call_sample> calls;
};

/// The current state and statistics of a breaker.
struct breaker_status {
  breaker_view view;
  std::uint64_t calls = 0;  // number of calls in the window
  double failure_rate = 0;
  double slow_rate = 0;
  double failure_threshold = 0;
  double slow_threshold = 0;
  bool connected = true;  // false: the dependency cannot be reached at all
};

/// An operator's command to a breaker.
enum class breaker_order : std::uint8_t { force_open, force_closed, reset };

}  // namespace troupe
