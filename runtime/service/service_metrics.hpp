#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/interceptor.hpp>

#include <string>

#include "runtime/shared/spin_lock.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// What a response says about the health of a service. Errors that the caller caused say nothing.
[[nodiscard]] call_outcome outcome_of(errc code);

/// Counts the calls of a service, and measures their response times. Thread-safe.
class service_metrics final : public interceptor {
 public:
  /// `promised_latency` is 0 if the service has no objective.
  service_metrics(const std::string& service, duration promised_latency,
                  telemetry::metrics& metrics);

  interception after(const intercepted_call& call, const call_response& response) override;

  void count(errc code, duration elapsed);
  /// Counts a request that was rejected before any work, so that its time says nothing.
  void count_failure() { failed_.Increment(); }

 private:
  /// The times of the good calls that the registry does not have yet.
  struct backlog {
    spin_lock lock;
    latency_histogram times;
    std::uint64_t calls = 0;
  };

  void hand_over_later();

  telemetry::metrics& registry_;
  const std::shared_ptr<backlog> backlog_ = std::make_shared<backlog>();
  const duration promised_latency_;
  prometheus::Histogram& seconds_;
  prometheus::Counter& good_;
  prometheus::Counter& late_;
  prometheus::Counter& failed_;
};

}  // namespace troupe::detail
