#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/objective_status.hpp>
#include "actors/sla/slice_window.hpp"

namespace troupe::sla {

/// Converts samples of a metric to slices with the number of good and bad events (the SLI). Pure:
/// the caller passes the time, which must not go back.
///
/// Counters may be reset: if a total is lower than the previous one, it counts from zero, as in
/// Prometheus. The first sample of a counter is only the starting point. A rate needs samples that
/// are at most a minute apart. After a longer gap, or a jump of the clock, there is no rate.
class indicator {
 public:
  static constexpr duration max_rate_interval = std::chrono::minutes(1);

  struct slice {
    std::int64_t number = 0;
    slice_counts counts;
    std::optional<double> value;
  };

  explicit indicator(const objective& objective) : objective_(objective) {}

  /// Returns whether all values of a sample are finite.
  [[nodiscard]] static bool is_usable(const metric_sample& sample) noexcept;

  /// Adds a usable sample. Returns the previous slice if this sample begins a new one.
  [[nodiscard]] std::optional<slice> add_sample(const metric_sample& sample, time_point now);

  /// Ends the open slice without a sample if `now` is after its end, and returns it.
  [[nodiscard]] std::optional<slice> advance(time_point now);

  /// Returns the open slice as it is so far, if the objective counts events and some were bad. Other
  /// objectives evaluate a slice as a whole, so nothing is known before its end.
  [[nodiscard]] std::optional<slice> bad_open_slice() const;

 private:
  struct open_slice {
    std::int64_t number = 0;
    std::optional<double> worst;  // for a gauge or summary
    double value = 0;             // sum of the increases
    double of = 0;
    double bad = 0;
    double seconds = 0;
    std::vector<double> cumulative;
  };

  void accumulate(const metric_sample& sample, time_point now);
  void add_increase(const metric_sample& sample, double seconds);
  void add_observations(const metric_sample& sample);
  [[nodiscard]] slice close() const;
  [[nodiscard]] std::optional<double> slice_value() const;
  [[nodiscard]] std::optional<double> slice_quantile() const;
  [[nodiscard]] slice_counts event_counts() const;
  [[nodiscard]] bool is_sampled() const noexcept;

  objective objective_;
  std::optional<metric_sample> previous_sample_;
  time_point previous_time_;
  double max_shortfall_ = 0;  // maximum of `of - value` so far, see add_increase
  std::optional<open_slice> open_;
};

}  // namespace troupe::sla
