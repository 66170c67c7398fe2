#pragma once

#include <troupe/support/mix.hpp>

#include <xxhash.h>

#include <cmath>
#include <cstdint>
#include <string_view>

// Keys fall into 10,000 buckets, and a share is the first so many of them. So a growing share keeps all
// keys that it had. The results are the same on all machines and in all releases.

namespace troupe::rollouts {

inline constexpr std::uint32_t bucket_count = 10'000;

/// Never 0.
[[nodiscard]] inline std::uint64_t unit_of(std::string_view key, std::uint64_t salt) noexcept {
  return XXH3_64bits_withSeed(key.data(), key.size(), salt) | 1U;
}

[[nodiscard]] constexpr std::uint32_t bucket_of(std::uint64_t unit) noexcept {
  return static_cast<std::uint32_t>(mix(unit) % bucket_count);
}

[[nodiscard]] inline std::uint32_t buckets_in(double percent) noexcept {
  return static_cast<std::uint32_t>(std::lround(percent * bucket_count / 100));
}

}  // namespace troupe::rollouts
