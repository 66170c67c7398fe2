#pragma once

#include <troupe/interceptor.hpp>

#include <string>
#include <vector>

#include "runtime/service/calls/starved_calls.hpp"
#include "runtime/service/policies/success_tally.hpp"
#include "runtime/shared/spin_lock.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// Counts the calls of a service, and measures their response times. Thread-safe.
class service_metrics final : public interceptor {
 public:
  /// `promised_latency` is 0 if the service has no objective. Only failures and long calls read the clock.
  service_metrics(const std::string& service, duration promised_latency,
                  telemetry::metrics& metrics,
                  std::function<time_point()> now = std::chrono::steady_clock::now);

  interception after(const intercepted_call& call, const call_response& response) override;

  void count(errc code, duration elapsed, const call_origin& origin = {});
  /// Counts a request that was rejected before any work, so that its time says nothing.
  void count_rejection(errc code = errc::none, const call_origin& origin = {});
  /// Counts a call that was refused after its handler had succeeded. For health it is then no success.
  void count_refusal(errc code);

  /// From now on, the successes in these count too. They must be no slower than `max_quick_time`. To be called once,
  /// before any request.
  void add_tallies(std::vector<std::shared_ptr<success_tally>> tallies);
  [[nodiscard]] duration max_quick_time() const noexcept { return max_quick_time_; }

  /// See `recent_failures` and `starved_calls`. A late response is a success here.
  [[nodiscard]] std::optional<recent_failures::summary> failing_majority() const;

 private:
  /// The times of the good calls that the registry does not have yet.
  struct backlog {
    spin_lock lock;
    latency_histogram times;
    std::uint64_t calls = 0;
    std::uint64_t other_successes = 0;  // slow, or handed over
  };

  void count_slow_or_failed(errc code, duration elapsed, const call_origin& origin);
  void count_failure(errc code);
  void count_for_health(errc code);
  void count_for_callers(errc code, const call_origin& origin);
  void hand_over_later();
  /// These two need the lock of the backlog.
  [[nodiscard]] std::uint64_t successes() const;
  [[nodiscard]] std::uint64_t successes_of_callers() const;

  telemetry::metrics& registry_;
  const std::shared_ptr<backlog> backlog_ = std::make_shared<backlog>();
  const duration promised_latency_;
  const duration max_quick_time_;
  prometheus::Histogram& seconds_;
  prometheus::Counter& good_;
  prometheus::Counter& late_;
  prometheus::Counter& failed_;
  const std::function<time_point()> now_;
  recent_failures recent_;      // These four are under the lock of the backlog.
  recent_failures of_callers_;  // Background work that succeeds must not hide that they all fail.
  std::uint64_t background_successes_ = 0;
  starved_calls starved_;
  std::vector<std::shared_ptr<success_tally>> tallies_;
  const std::shared_ptr<const void> lifetime_ = std::make_shared<char>();
};

}  // namespace troupe::detail
