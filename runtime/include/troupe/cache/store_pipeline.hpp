#pragma once

#include <troupe/ids.hpp>
#include <troupe/resilience/circuit_breaker.hpp>

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

namespace troupe::cache {

/// Decides which calls go to the shared store and which are rejected at once. It bounds the number
/// and the bytes of calls without a reply, gives each call a timeout, and stops calls to a failing
/// store with a circuit breaker. It makes no calls itself: the caller passes the time, makes them
/// and answers the requesters.
///
/// A call that has timed out is answered, but counts towards the bounds until its reply comes or
/// the connection breaks, because the store still has to process it. If the oldest call has no
/// reply for `stuck_after`, the connection is stuck and the caller has to drop it.
class store_pipeline {
 public:
  struct options {
    duration timeout = std::chrono::milliseconds(5);
    std::uint32_t calls = 256;
    std::uint64_t bytes = 16ULL << 20U;
    duration stuck_after = std::chrono::seconds(1);
    resilience::circuit_breaker::options breaker = {};
  };

  enum class rejection : std::uint8_t { none, not_connected, open, full };

  struct begin_result {
    std::uint64_t call = 0;  // 0: rejected
    rejection reason = rejection::none;
  };

  explicit store_pipeline(options limits) : limits_(limits), breaker_(limits.breaker) {}

  /// Starts a call of this many bytes, or rejects it.
  [[nodiscard]] begin_result begin(std::uint64_t bytes, time_point now);

  /// The call has ended. The breaker records `succeeded`. Returns false if the call had timed out
  /// before or is unknown; its requester then needs no answer.
  bool end(std::uint64_t call, bool succeeded, time_point now);

  /// Returns the calls that have timed out by `now`, each only once.
  [[nodiscard]] std::vector<std::uint64_t> overdue(time_point now);

  void connected() { is_connected_ = true; }
  /// The connection broke, so no more replies come. Returns the calls whose requesters still wait;
  /// the breaker records them as failed.
  [[nodiscard]] std::vector<std::uint64_t> disconnected(time_point now);

  /// Whether the connection is stuck. Returns true only once each time that happens.
  [[nodiscard]] bool detect_stuck(time_point now);

  [[nodiscard]] std::optional<time_point> next_due() const;
  [[nodiscard]] bool is_connected() const noexcept { return is_connected_; }
  [[nodiscard]] std::size_t in_flight() const noexcept { return calls_.size(); }
  /// The size of the calls in flight.
  [[nodiscard]] std::uint64_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] resilience::circuit_breaker::state breaker() const noexcept {
    return breaker_.current_state();
  }
  [[nodiscard]] breaker_status status(time_point now);
  /// Applies an operator's order to the breaker.
  void apply(breaker_order order, time_point now);

 private:
  struct pending_call {
    std::uint64_t bytes = 0;
    time_point begun;
    resilience::circuit_breaker::permit permit;
    bool timed_out = false;
  };

  void record(const pending_call& call, bool succeeded, time_point now);

  options limits_;
  resilience::circuit_breaker breaker_;
  std::unordered_map<std::uint64_t, pending_call> calls_;  // without a reply
  // Calls in the order in which they began. Some may have ended already. Calls that have timed out
  // are only in `unreplied_`.
  std::deque<std::uint64_t> waiting_;
  std::deque<std::uint64_t> unreplied_;
  std::uint64_t bytes_ = 0;
  std::uint64_t last_call_ = 0;
  bool is_connected_ = false;
  bool stuck_reported_ = false;
};

}  // namespace troupe::cache
