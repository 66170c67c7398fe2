#pragma once

#include <troupe/resilience/retry_budget.hpp>

#include <deque>
#include <map>
#include <string_view>

namespace troupe::cluster {

/// Limits the retries and hedges of the calls that one node sends, or that it serves.
///
/// All callers share one `retry_budget`. When that is spent, a caller that has had less than an equal part of it may still
/// retry, so that a noisy caller keeps no other one on a broken node. These retries at most double the budget.
class call_retry_budget {
 public:
  using extra = resilience::retry_budget::extra;

  /// The ratio is Finagle's. The reserve is larger than that of a service, because a node that fails takes
  /// all calls with it that are on their way.
  static constexpr resilience::retry_budget::options limits{
      .ratio = 0.2, .hedge_ratio = 0.05, .reserve = 200};

  void first_attempt(time_point now) { shared_.first_attempt(now); }
  /// Returns whether one more attempt is allowed, and counts it if so.
  [[nodiscard]] bool try_take(extra kind, std::string_view caller, time_point now);

 private:
  using retry_counts = std::map<std::size_t, std::uint64_t>;  // by the hash of the caller

  void forget_old_retries(time_point now);
  [[nodiscard]] bool is_below_its_part(std::size_t caller, time_point now);

  resilience::retry_budget shared_{limits};
  retry_counts counts_;
  std::deque<std::pair<time_point, std::size_t>> retries_;  // those in `counts_`, the oldest first
};

}  // namespace troupe::cluster
