#pragma once

#include <troupe/rng.hpp>
#include <troupe/support/mix.hpp>

#include <algorithm>
#include <unordered_set>

#include "actors/modules/rollouts/answer_changes.hpp"
#include "actors/modules/rollouts/plan.hpp"

namespace troupe::rollouts {

/// Chooses the calls of a step whose answers one node reads. The rates of the versions keep their ratio, so a
/// change of the requests over time shows in all alike.
class answer_sampler {
 public:
  // After these it reads a sixteenth as many, unless a criterion needs them.
  static constexpr std::uint64_t first_samples = 6000;
  static constexpr std::size_t max_keys = 100'000;

  answer_sampler(const rollout& running, std::uint64_t seed)
      : random_(seed),
        rates_(running.percents()),
        slows_down_(!has_answer_criterion(running.criteria())) {
    if (running.options.kind == rollout_kind::shadow) {
      rates_ = {0, 1};  // A copy gives both answers.
      return;
    }
    rates_.insert(rates_.begin(), 100 - running.total_percent());
    // More than twice the answers of the smallest version would add little.
    const double max_percent = 2 * std::ranges::min(rates_);
    for (double& rate : rates_) rate = rate > max_percent ? max_percent / rate : 1;
  }

  /// `unit` is 0 without a routing key. The answers of one key resemble each other, so it has one chance.
  [[nodiscard]] bool takes(std::uint64_t unit, std::uint32_t arm) {
    const double rate = rates_[arm] / (slows_down_ && samples_ >= first_samples ? 16 : 1);
    const bool is_taken = unit == 0 ? random_.chance(rate)
                                    : rng(mix(unit, 3)).chance(rate) && keys_.size() < max_keys &&
                                          keys_.insert(unit).second;
    if (is_taken) ++samples_;
    return is_taken;
  }

 private:
  rng random_;
  std::vector<double> rates_;  // by arm
  std::unordered_set<std::uint64_t> keys_;
  std::uint64_t samples_ = 0;
  bool slows_down_;
};

}  // namespace troupe::rollouts
