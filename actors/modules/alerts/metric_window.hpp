#pragma once

#include <troupe/objective_status.hpp>

#include <deque>

#include "actors/modules/alerts/rule.hpp"

namespace troupe::alerts {

/// The samples of one query by the values of its labels `by`. Of a histogram, `value` is the sum of the
/// observations. A quantile that the metric has computed itself is a `value` without buckets.
using sample_map = std::map<label_map, metric_sample>;

/// Turns the totals of a metric into values over a window of time. It keeps about 30 earlier samples, so
/// the window is up to a thirtieth, or one step, longer than its query says.
class metric_window {
 public:
  /// `start` is when all counters were 0. Without it, the first sample only begins the window.
  metric_window(metric_query query, std::optional<time_point> start);

  /// Returns the value of each set of labels that has one now. It may be infinite or NaN.
  [[nodiscard]] std::map<label_map, double> add(time_point now, const sample_map& samples);

 private:
  struct point {
    time_point time;
    sample_map samples;
  };

  [[nodiscard]] std::optional<double> value_of(const label_map& labels, const metric_sample& sample,
                                               time_point now) const;

  metric_query query_;
  std::deque<point> points_;  // the oldest first
};

}  // namespace troupe::alerts
