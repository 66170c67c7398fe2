#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resilience {

/// Limits the number of calls in flight to the point where more calls only make each of them
/// slower. Pure.
///
///   gradient = clamp(tolerance * long / short, 0.5, 1)
///   wanted   = gradient * limit + headroom
///   limit    = clamp((1 - smoothing) * limit + smoothing * wanted, min, max)
///
/// `short` is the mean duration of the calls in the last window, and `long` is its exponential
/// average over many windows (Gradient2Limit with WindowedLimit in Netflix concurrency-limits). As
/// there, the limit does not change while less than half of it is used, and `long` decreases faster
/// after a period of slow calls.
///
/// Under lasting overload `long` learns the queue that the limit itself allows, so both keep rising. With
/// `remeasure_rounds` it learns nothing while the whole limit is in use. Instead, after that many rounds, the limit is
/// halved for one window, whose mean becomes `long`. A round takes a window and `limit` calls at least.
class gradient_limit {
 public:
  struct options {
    double initial = 20;
    double min = 20;
    double max = 200;
    double tolerance = 1.5;
    double smoothing = 0.2;
    double headroom = 4;
    duration window = std::chrono::milliseconds(100);
    std::uint32_t window_calls = 10;  // minimum number of calls in a window
    std::uint32_t long_windows = 600;
    std::optional<std::uint32_t> remeasure_rounds = {};
  };

  explicit gradient_limit(options settings);

  /// Reports a finished call: its duration, and how many calls were in flight with it. The time
  /// must not go back.
  void record(duration elapsed, std::uint32_t in_flight, time_point now);

  [[nodiscard]] std::uint32_t limit() const noexcept;
  /// The mean duration in the last window, or 0 before the first window has ended.
  [[nodiscard]] duration typical_duration() const noexcept;

 private:
  void close_window(time_point now);
  void learn(double short_term);

  options settings_;
  double limit_;
  double short_ = 0;  // ns
  double long_ = 0;
  std::uint32_t windows_ = 0;
  time_point window_began_;
  double sum_ = 0;
  std::uint32_t calls_ = 0;
  std::uint32_t peak_ = 0;
  double full_rounds_ = 0;
  std::optional<time_point> halved_since_;
};

}  // namespace troupe::resilience
