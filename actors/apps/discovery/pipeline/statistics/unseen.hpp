#pragma once

#include <cstdint>

namespace troupe::statistics {

/// Estimates the probability that the next observation has a value never seen before, after `total`
/// observations in which `seen_once` values occurred exactly once (Good-Turing estimate, I. J.
/// Good, Biometrika 40, 1953). One is added to both numbers, because few observations prove little.
[[nodiscard]] constexpr double chance_of_unseen(std::uint64_t seen_once,
                                                std::uint64_t total) noexcept {
  return static_cast<double>(seen_once + 1) / static_cast<double>(total + 1);
}

}  // namespace troupe::statistics
