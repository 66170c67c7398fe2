#pragma once

#include <optional>

#include "actors/sla/budget_forecast.hpp"
#include "actors/sla/burn_rate.hpp"
#include "actors/sla/error_rate_estimator.hpp"
#include "actors/sla/indicator.hpp"

namespace troupe::sla {

/// The error budget of one objective in its rolling window: how much of it is spent, how fast it
/// burns, and when it will be exhausted. Pure: the caller passes the time.
class error_budget {
 public:
  /// The forecast is the expensive part, so it is renewed only after this time. An exhausted budget
  /// shows in it at once.
  static constexpr duration forecast_period = std::chrono::seconds(30);

  explicit error_budget(const objective& objective);

  /// Counts the events of a slice that has not ended, until `add` replaces them. The forecast waits for
  /// that, unless they exhaust the budget or end its exhaustion.
  void add_unfinished(const indicator::slice& slice);
  /// Adds a finished slice.
  void add(const indicator::slice& slice, time_point now);

  [[nodiscard]] const slice_window& window() const noexcept { return window_; }
  [[nodiscard]] budget_state state() const { return budget_of(window_, target_); }
  [[nodiscard]] burn_reading page_burn() const { return read_burn(window_, page_, target_); }
  [[nodiscard]] burn_reading ticket_burn() const { return read_burn(window_, ticket_, target_); }
  [[nodiscard]] const budget_forecast& forecast() const noexcept { return forecast_; }

  /// Returns whether a burn rate fires or exhaustion is likely.
  [[nodiscard]] bool is_at_risk() const;

 private:
  double target_;
  burn_windows page_;
  burn_windows ticket_;
  slice_window window_;
  error_rate_estimator error_rate_;
  budget_forecast forecast_;
  std::optional<time_point> forecast_time_;
};

}  // namespace troupe::sla
