#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <cstdint>

namespace troupe::pipelines {

/// How many calls a stage may have open, so that they end in time. It begins at its maximum and falls only after a
/// failure, because a service that is slow may still work in parallel.
///
/// The `position` of a call is the number of open calls at its start, with itself.
class stage_limit {
 public:
  /// With a `deadline` of 0 the limit is fixed.
  stage_limit(std::uint32_t max_calls, duration deadline)
      : max_(max_calls), value_(max_calls), target_(deadline / 2) {}

  [[nodiscard]] std::uint32_t value() const noexcept { return value_; }

  void record_overload(std::uint32_t position) noexcept {
    if (target_ == duration{0}) return;
    if (has_risked_) patience_ = std::min(4 * patience_, max_patience);
    has_risked_ = false;
    value_ = std::clamp(position / 2, 1U, value_);
    successes_ = 0;
    elapsed_at_step_ = duration::max();
  }

  void record_success(std::uint32_t position, duration elapsed) noexcept {
    // A call beyond the limit may have been in time only because those before it have failed.
    if (value_ < max_ && position <= value_) grow(position, std::max(elapsed, duration{1}));
  }

 private:
  static constexpr std::uint32_t min_patience = 8;
  static constexpr std::uint32_t max_patience = 2048;

  void grow(std::uint32_t position, duration elapsed) noexcept {
    // So many end within the target, even if the service takes them one by one.
    const double factor = std::min(2.0, std::chrono::duration<double>(target_) / elapsed);
    auto next = static_cast<std::uint32_t>(position * factor);
    if (next <= value_) {
      // More are a risk. It is taken after a while, and again if the last step has made no call slower.
      if (position != value_ || ++successes_ < patience_ ||
          elapsed - elapsed / 10 > elapsed_at_step_)
        return;
      next = value_ + std::max(1U, value_ / 4);
      has_risked_ = true;
    }
    value_ = std::min(next, max_);
    elapsed_at_step_ = elapsed;
    if (value_ == max_) *this = stage_limit(max_, 2 * target_);
  }

  std::uint32_t max_;
  std::uint32_t value_;
  duration target_;
  duration elapsed_at_step_ = duration::max();
  std::uint64_t successes_ = 0;            // at the limit, since it fell
  std::uint32_t patience_ = min_patience;  // of those before a risk
  bool has_risked_ = false;
};

}  // namespace troupe::pipelines
