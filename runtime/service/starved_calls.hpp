#pragma once

#include "runtime/service/recent_failures.hpp"

namespace troupe::detail {

/// Decides whether a service only works off its backlog, while all newer calls expire. The successes of that backlog may
/// outnumber them. Like `recent_failures`, it gets successes as a running total.
class starved_calls {
 public:
  static constexpr duration min_time = recent_failures::window / 2;

  /// For a call that has expired because of the load.
  void add(time_point arrival, std::uint64_t total_successes, time_point now) {
    if (!lasts(total_successes, now)) {
      first_arrival_ = arrival;
      older_successes_ = total_successes;
      calls_ = 0;
    }
    ++calls_;
    last_arrival_ = arrival;
    latest_ = now;
  }
  /// A success in the total that is given to neither of these counts as that of a newer call.
  void add_success(time_point arrival) noexcept {
    if (arrival < first_arrival_) ++older_successes_;
  }
  void add_nested_success() noexcept { ++older_successes_; }

  [[nodiscard]] std::optional<recent_failures::summary> summary(std::uint64_t total_successes,
                                                                time_point now) const {
    if (!lasts(total_successes, now) || calls_ < recent_failures::min_failures ||
        last_arrival_ - first_arrival_ < min_time)
      return std::nullopt;
    return recent_failures::summary{calls_, calls_, errc::deadline_exceeded};
  }

 private:
  [[nodiscard]] bool lasts(std::uint64_t total_successes, time_point now) const {
    return calls_ > 0 && total_successes == older_successes_ &&
           now - latest_ < recent_failures::window;
  }

  time_point first_arrival_;
  time_point last_arrival_;
  time_point latest_;
  std::uint64_t calls_ = 0;
  std::uint64_t older_successes_ = 0;
};

}  // namespace troupe::detail
