#pragma once

#include <array>

namespace troupe::rollouts {

/// The logarithms of the capital of eight gamblers, each of whom stakes half as much as the one before.
using capital = std::array<double, 8>;

/// Observations that are alike.
struct observed_loss {
  bool is_candidate = false;  // Otherwise they are of the active version.
  double loss = 0;            // 0 to 1
  double count = 1;
};

/// A sequential test by betting that a candidate has a higher mean loss than the active version (`fail`),
/// or one that is lower than that plus a margin (`pass`). If the claim is wrong, the gamblers' mean capital
/// ever reaches 1 / alpha with a probability of alpha at most (Ville's inequality), so it may be read at any
/// time. All it needs is that each observation went to the candidate with the probability `fraction`.
struct bets {
  capital fail = {};
  capital pass = {};

  void bet_on_failure(const observed_loss& observed, double fraction) noexcept;
  void bet_on_pass(const observed_loss& observed, double fraction, double margin) noexcept;
  /// Adds the bets on other observations.
  void add(const bets& other) noexcept;

  friend bool operator==(const bets&, const bets&) = default;
};

/// The logarithm of the mean capital.
[[nodiscard]] double evidence_of(const capital& logarithms) noexcept;

}  // namespace troupe::rollouts
