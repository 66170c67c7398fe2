#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

#include <troupe/ids.hpp>

namespace troupe {

/// A histogram of durations with buckets at powers of two. It consists of plain numbers that belong
/// to one actor, which adds them to the shared metrics from time to time. An observation costs
/// about 3 ns; in a shared histogram it would cost 40 to 100 ns.
///
/// Bucket b counts durations of at most 2^(b+10) ns, which is 1.024 us to 68.7 s. The last bucket
/// counts all longer ones. This range covers everything from a cached answer (some us) to the
/// longest deadline in use (a minute). The error is at most a factor of two, which is precise
/// enough for a percentile in an alert.
struct latency_histogram {
  static constexpr unsigned first_power = 10;
  static constexpr std::size_t bounded = 27;

  std::array<std::uint64_t, bounded + 1> buckets{};
  duration sum{0};

  void observe(duration elapsed, std::uint64_t count = 1) noexcept {
    const auto ns = static_cast<std::uint64_t>(std::max<duration::rep>(elapsed.count(), 1));
    const auto power = static_cast<unsigned>(std::bit_width(ns - 1));  // smallest p with ns <= 2^p
    const auto bucket = power <= first_power ? 0U : power - first_power;
    buckets[std::min<std::size_t>(bucket, bounded)] += count;
    sum += elapsed * static_cast<duration::rep>(count);
  }

  /// Returns the upper bound of bucket `b`, for b < bounded.
  [[nodiscard]] static constexpr duration bound(std::size_t b) noexcept {
    return duration(std::int64_t{1} << (b + first_power));
  }

  friend bool operator==(const latency_histogram&, const latency_histogram&) = default;
};

}  // namespace troupe
