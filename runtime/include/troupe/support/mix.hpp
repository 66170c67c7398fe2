#pragma once

#include <cstdint>

// SplitMix64 (Steele, Lea, Flood, OOPSLA 2014) turns counters and other regular numbers into
// pseudo-random ones.

namespace troupe {

/// Spreads every bit of a number over all bits of the result. This is the finaliser of SplitMix64.
[[nodiscard]] constexpr std::uint64_t mix_bits(std::uint64_t value) noexcept {
  value = (value ^ (value >> 30U)) * 0xbf58476d1ce4e5b9ULL;
  value = (value ^ (value >> 27U)) * 0x94d049bb133111ebULL;
  return value ^ (value >> 31U);
}

/// Returns the output with this number, counted from 1, of a SplitMix64 generator with this seed.
[[nodiscard]] constexpr std::uint64_t mix(std::uint64_t seed, std::uint64_t number = 1) noexcept {
  constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15ULL;  // 2^64 divided by it
  return mix_bits(seed + number * golden_ratio);
}

}  // namespace troupe
