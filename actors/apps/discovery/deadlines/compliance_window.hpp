#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <vector>

namespace troupe::deadlines {

/// Counts the answers that were in time within a sliding window, and compares their fraction with
/// an objective. Pure.
///
/// The window is a ring of slices. Its memory is fixed, and answers leave it with a precision of
/// one slice. The burn rate is the fraction of answers that were not in time, divided by the
/// fraction that the objective allows (Google SRE Workbook, chapter 5). At 1 the error budget is
/// exhausted exactly at the end of the window. An objective of 1 allows no misses, so any miss
/// gives an infinite burn rate.
class compliance_window {
 public:
  struct options {
    duration window = std::chrono::minutes(5);
    std::uint32_t slices = 60;
    double objective = 0.999;  // fraction of answers in time, 0 <= objective <= 1
  };

  struct reading {
    std::uint64_t answers = 0;
    std::uint64_t in_time = 0;
    double in_time_ratio = 1;  // 1 if there are no answers
    double burn_rate = 0;
    bool met = true;

    friend bool operator==(const reading&, const reading&) = default;
  };

  explicit compliance_window(options settings);

  void record(std::uint64_t in_time, std::uint64_t missed, time_point now);
  [[nodiscard]] reading read(time_point now) const;

 private:
  struct slice {
    // Number of the slice since the epoch of the clock. It shows whether the counts are outdated.
    std::int64_t number = -1;
    std::uint64_t answers = 0;
    std::uint64_t in_time = 0;
  };

  [[nodiscard]] std::int64_t slice_number(time_point now) const;

  options settings_;
  std::vector<slice> ring_;
};

}  // namespace troupe::deadlines
