#pragma once

#include <array>
#include <cstdint>
#include <unordered_map>

#include "actors/modules/rollouts/betting_test.hpp"

namespace troupe::rollouts {

/// Finds out whether the many errors of a routing key are due to the canary or to the key: for a while, a coin
/// chooses the version of each of its calls. See docs/decisions/0062-few-keys-are-cross-checked.md.
///
/// Arm 0 is the active version, and arm 1 the canary. A fault is an error other than `bad_input`.
class cross_check {
 public:
  static constexpr std::uint32_t min_faults = 30;           // of a key, before its check begins
  static constexpr std::uint32_t max_checked_faults = 200;  // of a key, until its check ends
  static constexpr std::size_t max_keys = 10'000;

  /// No key is checked unless the canary's fraction of calls with a fault is higher by `margin`.
  explicit cross_check(double margin) : margin_(margin) {}

  /// For a key of the canary.
  [[nodiscard]] bool is_due(std::uint64_t unit) const {
    if (faults_of_keys_.empty()) return false;
    const auto found = faults_of_keys_.find(unit);
    return found != faults_of_keys_.end() && found->second >= min_faults &&
           found->second < min_faults + max_checked_faults &&
           usual_[1].fraction() > usual_[0].fraction() + margin_;
  }

  void count_usual(std::uint64_t unit, std::uint32_t arm, bool is_fault) {
    ++usual_[arm].calls;
    if (!is_fault) return;
    ++usual_[arm].faults;
    const bool has_room = faults_of_keys_.size() < max_keys || faults_of_keys_.contains(unit);
    if (arm == 1 && unit != 0 && has_room && faults_of_keys_[unit] < min_faults)
      ++faults_of_keys_[unit];
  }

  /// For a call whose version the coin has chosen.
  void count_checked_fault(std::uint64_t unit, std::uint32_t arm) {
    ++faults_of_keys_[unit];
    ++checked_faults_[arm];
    bets_.bet_on_failure({arm == 1, 1}, 0.5);
  }

  [[nodiscard]] std::uint64_t checked_faults(std::uint32_t arm) const {
    return checked_faults_[arm];
  }
  /// That the canary is worse, see `evidence_of`.
  [[nodiscard]] double evidence() const noexcept { return evidence_of(bets_.fail); }

 private:
  struct call_counts {
    double calls = 0;
    double faults = 0;

    [[nodiscard]] double fraction() const noexcept { return calls == 0 ? 0 : faults / calls; }
  };

  double margin_;
  std::array<call_counts, 2> usual_ = {};
  std::array<std::uint64_t, 2> checked_faults_ = {};
  std::unordered_map<std::uint64_t, std::uint32_t> faults_of_keys_;
  bets bets_;
};

}  // namespace troupe::rollouts
