#pragma once

#include <troupe/ids.hpp>

#include <algorithm>

namespace troupe::detail {

/// A moving average that one slow sample does not raise.
class usual_time {
 public:
  usual_time() = default;
  explicit usual_time(duration time) noexcept
      : mean_(static_cast<float>(time.count())), last_(mean_) {}

  void record(duration time) noexcept {
    const auto sample = static_cast<float>(time.count());
    mean_ += (std::min(sample, last_) - mean_) / 4;
    last_ = sample;
  }
  [[nodiscard]] duration mean() const noexcept {
    return duration{static_cast<duration::rep>(mean_)};
  }

 private:
  // In nanoseconds. Each key has them, so they are small.
  float mean_ = 0;
  float last_ = 0;
};

}  // namespace troupe::detail
