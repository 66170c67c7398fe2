#pragma once

#include <troupe/ids.hpp>
#include <troupe/resilience/monotonic_time.hpp>

#include <array>
#include <chrono>
#include <cstdint>

namespace troupe::resilience {

/// Limits retries and hedges to a small fraction of the first attempts, so that they never multiply
/// the load of a dependency that already fails. Pure: the caller passes the time, which may jump.
///
///   extra attempts in the last 10 s <= max(ratio * first attempts in the last 10 s, reserve)
///
/// The fraction and the period of 10 s follow Finagle's RetryBudget (20 % there) and chapter 21 of
/// the SRE book (10 % of a client's requests). The limit is the larger of fraction and reserve, not
/// their sum, as in Envoy's retry_budget. A dependency that fails every call therefore sees at most
/// 1 + `ratio` times the offered load from `reserve / ratio` requests in 10 s on. Below that it
/// sees at most `reserve` additional attempts. The reserve lets a node with few requests
/// distinguish an accidental crash from a request that crashes every worker. Hedges have their own,
/// lower limit and no reserve.
///
/// Take an attempt before the backoff, not after it: otherwise waiting attempts exceed the budget.
/// Extra attempts do not increase the budget, and attempts that were taken are not returned.
class retry_budget {
 public:
  enum class extra : std::uint8_t { retry, hedge };

  struct options {
    double ratio = 0.1;
    double hedge_ratio = 0.05;   // part of the same budget
    std::uint32_t reserve = 10;  // extra attempts in 10 s
  };

  /// The number of attempts in the last 10 s.
  struct attempt_counts {
    std::uint64_t first_attempts = 0;
    std::uint64_t retries = 0;
    std::uint64_t hedges = 0;

    friend bool operator==(const attempt_counts&, const attempt_counts&) = default;
  };

  explicit retry_budget(options settings);

  void first_attempt(time_point now);
  void first_attempts(std::uint64_t count, time_point now);
  /// Returns whether one more attempt is allowed, and takes it from the budget if so.
  [[nodiscard]] bool try_take(extra kind, time_point now);
  [[nodiscard]] attempt_counts read(time_point now);

 private:
  static constexpr std::int64_t slices = 10;
  static constexpr std::int64_t slice_width = 1'000'000'000;  // ns

  attempt_counts& move_to(time_point reading);

  std::uint64_t ratio_;  // in millionths, so that sums are exact
  std::uint64_t hedge_ratio_;
  std::uint64_t reserve_;
  monotonic_time time_;
  std::array<attempt_counts, slices> ring_{};
  std::int64_t newest_ = 0;
  attempt_counts sum_;
};

}  // namespace troupe::resilience
