#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/log.hpp>
#include <troupe/resilience/circuit_breaker.hpp>
#include <troupe/service_options.hpp>

#include <memory>
#include <mutex>
#include <string>

#include "runtime/routing/router_gate.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// The circuit breaker of a service and the metric of its response times. It outlives the router,
/// so that both continue after a restart. Thread-safe.
class breaker_gate final : public routing::router_gate {
 public:
  breaker_gate(std::string service, const service_options& options, telemetry::metrics& metrics,
               logger log);

  [[nodiscard]] result<breaker_permit> enter(time_point deadline, time_point now) override;
  void leave(const breaker_permit& permit, errc outcome, duration elapsed, time_point now) override;

  void count_failure() override { failed_.Increment(); }

  [[nodiscard]] bool has_breaker() const noexcept { return enabled_; }
  [[nodiscard]] breaker_status status(time_point now);
  void apply(breaker_order order, time_point now);

 private:
  void count(call_outcome outcome, duration elapsed);
  void log_change(const std::optional<resilience::circuit_breaker::change>& change) const;

  const std::string service_;
  const bool enabled_;
  const logger log_;
  const duration promised_latency_;  // 0: none
  prometheus::Histogram& seconds_;
  prometheus::Counter& good_;
  prometheus::Counter& late_;
  prometheus::Counter& failed_;
  std::mutex lock_;
  resilience::circuit_breaker breaker_;
};

}  // namespace troupe::detail
