#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/interceptor.hpp>
#include <troupe/log.hpp>
#include <troupe/resilience/circuit_breaker.hpp>
#include <troupe/service_options.hpp>

#include <memory>
#include <mutex>
#include <string>

namespace troupe::detail {

/// The circuit breaker of a service. Thread-safe, because operators read and order it.
class breaker_gate final : public interceptor {
 public:
  breaker_gate(std::string service, const service_breaker& rules, logger log);

  interception before(intercepted_call& call) override;
  interception after(const intercepted_call& call, const call_response& response) override;

  /// Returns a permit for one call, or the error that rejects it.
  [[nodiscard]] result<breaker_permit> enter(time_point deadline, time_point now);
  /// Must be called exactly once for each permit.
  void leave(const breaker_permit& permit, errc outcome, duration elapsed, time_point now);

  [[nodiscard]] breaker_status status(time_point now);
  void apply(breaker_order order, time_point now);

 private:
  void log_change(const std::optional<resilience::circuit_breaker::change>& change) const;

  const std::string service_;
  const logger log_;
  std::mutex lock_;
  resilience::circuit_breaker breaker_;
};

}  // namespace troupe::detail
