#pragma once

#include <algorithm>
#include <optional>

#include "actors/sla/error_rate_estimator.hpp"

namespace troupe::sla {

/// The current error budget of a rolling window.
struct budget_state {
  double allowed = 0;  // bad events that a full window may contain at the current traffic
  double spent = 0;    // bad events in the window

  /// Returns whether more is spent than allowed. The tolerance makes 0.1 of 60 equal to 6 despite
  /// rounding errors of double.
  [[nodiscard]] bool exhausted() const noexcept { return spent > allowed * (1 + 1e-9); }
  /// Returns the spent fraction of the budget, which exceeds 1 only if it is exhausted.
  [[nodiscard]] double spent_ratio() const noexcept {
    if (allowed <= 0) return 0;
    return exhausted() ? spent / allowed : std::min(spent / allowed, 1.0);
  }
};

/// Calculates the budget. While the window is not full, its traffic is assumed to continue. The
/// budget is therefore that of a full window from the first slice on, and one early error does not
/// exhaust it.
[[nodiscard]] budget_state budget_of(const slice_window& window, double target);

/// From this probability on, the forecast is a warning.
inline constexpr double exhaustion_likely = 0.5;

/// Below this probability, the forecast contains no times.
inline constexpr double exhaustion_possible = 0.05;

/// The probability that the error budget will be exhausted within one window from now, and the time
/// until then. The quantiles of the time only cover the cases in which this happens.
struct budget_forecast {
  double probability = 0;
  std::optional<duration> p10;
  std::optional<duration> p50;
  std::optional<duration> p90;
};

/// Forecasts when the window will first contain more bad events than allowed. Some of the current
/// errors will have left the window by then. The number of new errors is uncertain in three ways:
/// in its rate (a Gamma distribution for each model), in the drift of the rate (a model with a
/// memory of M slices forgets h / 3M on average over h slices), and in its dispersion. P(exhausted
/// within h) is the probability that the new errors exceed the free budget at some horizon up to h.
/// It is evaluated at 160 horizons with geometric spacing, from one slice to one window. Pure;
/// takes about 60 us.
[[nodiscard]] budget_forecast forecast(const slice_window& window,
                                       const error_rate_estimator& error_rate, double target);

}  // namespace troupe::sla
