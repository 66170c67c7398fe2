#pragma once

#include "runtime/service/policies/recent_failures.hpp"

namespace troupe::detail {

/// Decides whether a service mostly works off its backlog, while newer calls keep expiring. The successes of that backlog
/// may outnumber them. Like `recent_failures`, it gets successes as a running total.
class starved_calls {
 public:
  static constexpr duration min_time = recent_failures::window / 2;

  /// For a call that has expired because of the load.
  void add(time_point arrival, std::uint64_t total_successes, time_point now) {
    if (!lasts(total_successes, now)) {
      first_arrival_ = arrival;
      other_successes_ = total_successes;
      calls_ = older_successes_ = 0;
    }
    ++calls_;
    last_arrival_ = arrival;
    latest_ = now;
  }
  /// A success in the total that is given to neither of these counts as that of a newer call.
  void add_success(time_point arrival) noexcept {
    if (arrival < first_arrival_) ++older_successes_;
  }
  void add_nested_success() noexcept { ++other_successes_; }

  [[nodiscard]] std::optional<recent_failures::summary> summary(std::uint64_t total_successes,
                                                                time_point now) const {
    if (!lasts(total_successes, now) || calls_ < recent_failures::min_failures ||
        last_arrival_ - first_arrival_ < min_time)
      return std::nullopt;
    return recent_failures::summary{calls_, calls_ + newer_successes(total_successes),
                                    errc::deadline_exceeded};
  }

 private:
  [[nodiscard]] std::uint64_t newer_successes(std::uint64_t total_successes) const {
    return total_successes - other_successes_ - older_successes_;
  }
  [[nodiscard]] bool lasts(std::uint64_t total_successes, time_point now) const {
    return calls_ > 0 && newer_successes(total_successes) <= older_successes_ &&
           now - latest_ < recent_failures::window;
  }

  time_point first_arrival_;
  time_point last_arrival_;
  time_point latest_;
  std::uint64_t calls_ = 0;
  std::uint64_t older_successes_ = 0;  // of calls that arrived before `first_arrival_`
  std::uint64_t other_successes_ = 0;  // of nested calls, and all before the first call expired
};

}  // namespace troupe::detail
