#pragma once

#include <optional>

#include "actors/modules/anomalies/anomaly.hpp"
#include "actors/modules/anomalies/detector_options.hpp"

namespace troupe::anomalies {

/// Lets the severity of an alarm grow with the time for which its series stays outside of the range that was
/// expected then. On a fast feed one point is a hiccup, however far out it is, and should wake nobody.
class escalation {
 public:
  static constexpr std::size_t points_for_high = 2;
  static constexpr std::size_t points_for_critical = 6;
  /// A level that has lasted for this many points is the new normal.
  static constexpr std::size_t max_points = 360;

  explicit escalation(const relevance& relevant) : relevant_(relevant) {}

  /// Takes each point with the alarm that it has raised. Returns an alarm when it is new or its severity rises.
  [[nodiscard]] std::optional<anomaly> push(moment time, double value,
                                            const std::optional<anomaly>& raised);
  /// Whether the series is still outside of the range.
  [[nodiscard]] bool is_active() const { return points_ > 0; }

 private:
  [[nodiscard]] bool is_outside(double value, const band& range) const;
  [[nodiscard]] severity level_after(std::size_t points) const;

  relevance relevant_;
  std::optional<anomaly> alarm_;
  severity reported_ = severity::low;
  std::size_t points_ = 0;  // outside of the range, in a row
  std::size_t calm_points_ = 0;
  std::size_t age_ = 0;
};

}  // namespace troupe::anomalies
