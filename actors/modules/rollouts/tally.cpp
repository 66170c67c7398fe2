#include "actors/modules/rollouts/tally.hpp"

#include <algorithm>
#include <cmath>

namespace troupe::rollouts {
namespace {

void add_counts(loss_counts& total, const loss_counts& part) {
  total.units += part.units;
  total.losses += part.losses;
  total.later_losses += part.later_losses;
}

}  // namespace

void sample_sums::add(const sample_sums& other) noexcept {
  count += other.count;
  sum += other.sum;
  squares += other.squares;
}

double sample_sums::mean() const noexcept {
  return count == 0 ? 0 : sum / static_cast<double>(count);
}

double sample_sums::uncertainty() const noexcept {
  if (count < 2) return 0;
  const auto size = static_cast<double>(count);
  return std::sqrt(std::max(0.0, squares - sum * mean()) / (size - 1) / size);
}

void shadow_tally::keep(shadow_example example) {
  if (examples.size() < max_examples && std::ranges::count(examples, example) == 0)
    examples.push_back(std::move(example));
}

void step_tally::add(const step_tally& other) {
  if (other.rollout != rollout) return;
  merge_participants(participants, other.participants);
  for (const auto& [node, report] : other.workers) {
    if (report.seen >= workers[node].seen) workers[node] = report;
  }
  if (other.step != step || other.arms.size() != arms.size()) return;
  for (std::size_t index = 0; index < arms.size(); ++index) {
    arm_tally& total = arms[index];
    const arm_tally& part = other.arms[index];
    total.requests += part.requests;
    add_counts(total.errors, part.errors);
    add_counts(total.slow, part.slow);
    total.rewards.add(part.rewards);
    total.reported_rewards += part.reported_rewards;
    total.confidence.add(part.confidence);
  }
  reward_bets.add(other.reward_bets);
  answers.add(other.answers);
  shadow.same += other.shadow.same;
  shadow.different += other.shadow.different;
  shadow.failed += other.shadow.failed;
  shadow.unanswered += other.shadow.unanswered;
  shadow.dropped += other.shadow.dropped;
  for (const shadow_example& example : other.shadow.examples) shadow.keep(example);
  passed_keys.insert(passed_keys.end(), other.passed_keys.begin(), other.passed_keys.end());
  if (alarm.empty()) alarm = other.alarm;
  if (failed_trace.empty()) failed_trace = other.failed_trace;
}

}  // namespace troupe::rollouts
