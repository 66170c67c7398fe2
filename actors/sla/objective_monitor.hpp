#pragma once

#include <troupe/objective_status.hpp>
#include <troupe/resilience/monotonic_time.hpp>

#include <cstdint>
#include <optional>

#include "actors/sla/error_budget.hpp"
#include "actors/sla/indicator.hpp"
#include "actors/sla/violation_history.hpp"

namespace troupe::sla {

/// Evaluates one objective from samples of its metric. Pure: the caller passes the time.
///
///   ok ----------> at_risk     a burn rate fires, or exhaustion of the budget is likely
///   any ---------> violated    the budget is exhausted
///   at_risk -----> ok          neither of these has been the case for `recovery_period`
///   violated ----> at_risk     old errors left the window: the budget is not exhausted now
///
/// Memory is limited: a ring of slices for the window (100 KiB for 24 h) and 32 violations. If the
/// clock jumps back, the time stands still and then continues. If it jumps ahead, the skipped time
/// has no events.
class objective_monitor {
 public:
  static constexpr duration max_sample_age = std::chrono::minutes(1);
  static constexpr duration recovery_period = std::chrono::minutes(1);
  static constexpr std::size_t max_stretches = 144;

  explicit objective_monitor(const objective& objective);

  /// Adds a sample of the metric; `nullopt` means that there is no such metric. Returns whether a
  /// slice has ended or the open one has bad events, because only then is there anything to report.
  bool add_sample(const std::optional<metric_sample>& sample, time_point clock_time);

  [[nodiscard]] objective_state state() const noexcept { return state_; }
  /// Returns the complete status, with the history for plots.
  [[nodiscard]] objective_status status() const;

 private:
  struct sample_counts {
    std::uint64_t used = 0;
    std::uint64_t missing = 0;
    std::uint64_t unusable = 0;
  };

  void update_state(time_point now);

  objective objective_;
  resilience::monotonic_time clock_;
  time_point now_;
  sample_counts samples_;
  // Of the last usable sample. Until there is one, of the first call.
  std::optional<time_point> last_sample_time_;
  indicator indicator_;
  std::optional<double> value_;  // of the indicator in the newest slice that had one
  error_budget budget_;
  violation_history violations_;
  objective_state state_ = objective_state::ok;
  time_point last_risk_time_;  // the budget was last exhausted or at risk
};

}  // namespace troupe::sla
