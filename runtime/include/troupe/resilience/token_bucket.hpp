#pragma once

#include <troupe/ids.hpp>

#include <chrono>
#include <cstdint>

namespace troupe::resilience {

/// `tokens` are added evenly during every `period`, and at most `burst` are kept. Nothing is
/// allowed unless both are at least 1.
struct token_rate {
  std::uint64_t tokens = 100;
  duration period = std::chrono::seconds(1);
  std::uint64_t burst = 100;
};

/// A token bucket that is full at first. Pure: the caller passes the time, which must not go back.
///
/// It counts in grains, which are fractions of a token. The number of grains per nanosecond is an
/// integer, so rounding never adds or loses tokens, however long the bucket is used.
class token_bucket {
 public:
  token_bucket(const token_rate& rate, time_point now);

  void refill(time_point now) noexcept;
  /// Takes `cost` tokens, or none if there are not enough.
  bool try_take(std::uint64_t cost) noexcept;
  void put_back(std::uint64_t cost) noexcept;
  /// Returns the time from the last refill until `cost` tokens are available, exact to the
  /// nanosecond. Returns the maximum duration if that never happens.
  [[nodiscard]] duration wait_for(std::uint64_t cost) const noexcept;
  [[nodiscard]] std::uint64_t tokens() const noexcept { return grains_ / grains_per_token_; }

 private:
  std::uint64_t grains_per_token_;
  std::uint64_t grains_per_nanosecond_;
  std::uint64_t burst_;
  std::uint64_t grains_;
  time_point filled_;
};

}  // namespace troupe::resilience
