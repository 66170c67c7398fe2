#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/log.hpp>
#include <troupe/resilience/circuit_breaker.hpp>
#include <troupe/service_options.hpp>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

namespace troupe::detail {

/// The circuit breaker of a service. Thread-safe, because operators read and order it.
///
/// A key has at most one failed or slow call in the window, so that it cannot open the breaker for the others.
class breaker_gate final : public interceptor {
 public:
  breaker_gate(std::string service, const service_breaker& rules, logger log,
               duration promised_latency = {});

  interception before(intercepted_call& call) override;
  interception after(const intercepted_call& call, const call_response& response) override;

  /// Returns a permit for one call, or the error that rejects it.
  [[nodiscard]] result<breaker_permit> enter(time_point deadline, time_point now);
  /// Must be called exactly once for each permit.
  void leave(const breaker_permit& permit, errc outcome, duration elapsed, time_point now);

  /// The permit that each call gets while the breaker is closed. Otherwise its generation is 0.
  [[nodiscard]] breaker_permit closed_permit() const noexcept { return {closed_generation_}; }
  /// Like `leave`, with the rule for keys. For the thread that routes.
  void count(const breaker_permit& permit, const any_value& request, errc outcome, duration elapsed,
             time_point now);

  [[nodiscard]] breaker_status status(time_point now);
  void apply(breaker_order order, time_point now);

 private:
  [[nodiscard]] bool is_repeated(const any_value& request);
  void publish(const std::optional<resilience::circuit_breaker::change>& change);

  const std::string service_;
  const logger log_;
  const service_breaker rules_;
  const duration promised_latency_;
  std::mutex lock_;
  resilience::circuit_breaker breaker_;
  std::atomic<std::uint64_t> closed_generation_ = breaker_.generation();  // 0 unless it is closed
  std::atomic<bool> is_flawless_ =
      false;  // The window is full of good calls; one more changes nothing.
  // Only `count` uses these: the calls that have counted, and their number when a key last counted as bad.
  std::uint64_t counted_calls_ = 0;
  std::unordered_map<std::size_t, std::uint64_t> bad_keys_;
};

}  // namespace troupe::detail
