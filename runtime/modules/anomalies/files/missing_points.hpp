#pragma once

#include <troupe/result.hpp>

#include "actors/modules/anomalies/replay.hpp"

// Some sources, such as the load balancers of AWS, leave out each count that is zero. A series lacks a point
// where its step leads to none, between the first and the last time of its file.

namespace troupe::anomalies {

struct missing_options {
  static constexpr double max_zeros = 4'194'304;

  bool are_zeros = false;
  std::optional<double> step_seconds = {};  // `nullopt` takes that of each series, if it has one
};

/// Returns notes on the missing points, and adds them to `input` if they are zeros. Their new rows come last.
[[nodiscard]] result<std::vector<std::string>> account_for_missing_points(
    recording& input, const missing_options& options,
    const std::function<std::string(double)>& text_of_time);

}  // namespace troupe::anomalies
