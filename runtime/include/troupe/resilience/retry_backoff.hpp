#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>
#include <optional>

namespace troupe::resilience {

/// Returns min(base * 2^(n-1), max), which is the pause before attempt or restart number n + 1,
/// without jitter.
[[nodiscard]] duration exponential_backoff(duration base, duration max, std::uint32_t n) noexcept;

/// Decides whether and when a failed call is retried. Pure: the caller passes `jitter`, a uniform
/// random number between 0 and 1.
///
///   pause before the n-th retry = jitter * min(base * 2^(n-1), max)
///
/// This is "full jitter" (Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015).
/// Of the known methods it spreads callers that failed together best. If the server says when to
/// retry, the pause is that time plus at most `base`.
///
/// It does not know whether a call may be repeated, nor whether the retry budget allows it (see
/// retry_budget).
struct retry_backoff {
  duration base = std::chrono::milliseconds(20);
  duration max = std::chrono::seconds(2);
  std::uint32_t attempts = 3;  // including the first one

  /// Returns the pause before the next attempt, after `failed_attempts` failed. Returns `nullopt`
  /// if no attempts are left, or if the pause would use up the `remaining` time. `retry_after` is 0
  /// if the server named no time.
  [[nodiscard]] std::optional<duration> pause(std::uint32_t failed_attempts, double jitter,
                                              duration remaining,
                                              duration retry_after = duration{0}) const noexcept;
};

}  // namespace troupe::resilience
