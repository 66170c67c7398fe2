#pragma once

#include <string>
#include <vector>

#include "actors/modules/rollouts/answer_changes.hpp"
#include "actors/modules/rollouts/plan.hpp"
#include "actors/modules/rollouts/worker_findings.hpp"

namespace troupe::rollouts {

struct criterion_result {
  std::string name;  // errors, latency, reward, or one of `answer_aspects`
  std::string version;
  bool only_reports = false;
  rollout_verdict verdict = rollout_verdict::inconclusive;
  double fail = 0;  // see `course_point`
  double pass = 0;
  std::uint64_t units = 0;  // of the new version
  // The fraction of units with a loss, or the mean reward.
  double value = 0;
  double active_value = 0;
  std::string finding = {};  // of a criterion for answers, as a sentence
};

struct variant_result {
  std::string version;
  double percent = 0;
  std::uint64_t requests = 0;
  std::uint64_t units = 0;  // whose time for a reward is over
  // The mean reward, and its interval of 95 %.
  double reward = 0;
  double low = 0;
  double high = 0;
  std::optional<double> confidence = {};
};

struct assessment {
  rollout_verdict verdict = rollout_verdict::inconclusive;
  std::string reason = {};
  double fail = 0;  // see `course_point`
  double pass = 0;
  bool has_ratio_mismatch = false;
  std::vector<criterion_result> criteria = {};
  std::vector<variant_result> variants = {};  // the active version first
  // The variant with clearly higher rewards than each other. That holds only when it is read once, at the end.
  std::string winner = {};
  std::vector<answer_comparison> answers = {};  // of each new version
  worker_findings workers = {};                 // of a canary
  // Why a person must decide about the canary or the winner; empty if nobody need.
  std::string concern = {};
};

/// Evaluates the present step of a rollout by the sum of all nodes' tallies.
///
/// A version that is never worse fails the first step with a probability of 1 % at most, and each further
/// step with half that of the step before, so 2 % in all. One that is worse by a margin passes a step with 1 %
/// at most. A shadow is judged by its answers alone.
[[nodiscard]] assessment assess(const rollout& running, const std::string& primary,
                                const step_tally& tally);

/// Whether the units were not divided as the shares say, by a chi-square test with p < 0.001.
[[nodiscard]] bool is_ratio_mismatch(const std::vector<double>& percents, const step_tally& tally);

}  // namespace troupe::rollouts
