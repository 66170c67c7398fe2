#include "actors/modules/rollouts/step_recorder.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/modules/rollouts/buckets.hpp"

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr std::uint8_t had_error = 1;
constexpr std::uint8_t was_slow = 2;
constexpr std::uint8_t was_timed = 4;      // The limit for `was_slow` was known.
constexpr std::uint8_t was_elsewhere = 8;  // Another node has passed it on.
constexpr std::size_t calls_to_measure = 200;
constexpr duration patience =
    2s;  // with a call that holds back those behind it; at most twice this
constexpr std::uint32_t max_failures_in_a_row = 30;
// Each node may raise a false alarm once in 10,000 steps.
constexpr double alarm_evidence = 9.22;

void count_loss(loss_counts& counts, bool is_first_call, bool is_first_loss) {
  if (is_first_call) ++counts.units;
  if (is_first_loss) ++(is_first_call ? counts.losses : counts.later_losses);
}

}  // namespace

step_recorder::step_recorder(const rollout& running, std::uint64_t seed, duration slow,
                             const char* active_name)
    : salt_(running.salt),
      active_name_(active_name),
      versions_(running.versions),
      percents_(running.percents()),
      options_(running.options),
      criteria_(running.criteria()),
      random_(seed),
      slow_(running.options.slow > 0s ? running.options.slow : slow),
      own_errors_(running.versions.size() + 1),
      streaks_(running.versions.size() + 1),
      sampler_(running, mix_bits(~seed)),
      tally_(running.empty_tally()) {
  std::uint32_t end = 0;
  for (const double percent : percents_) bucket_ends_.push_back(end += buckets_in(percent));
  if (options_.rewards) rewards_.emplace(options_.rewards->wait);
  if (options_.kind == rollout_kind::canary && versions_.size() == 1 &&
      !criteria_.errors.only_reports)
    cross_check_.emplace(criteria_.errors.margin);
}

void step_recorder::set_rank(std::uint32_t rank, std::uint32_t nodes,
                             std::uint32_t members) noexcept {
  rank_ = rank;
  nodes_ = std::max(nodes, 1U);
  members_ = members;
}

// Among other members the key had another owner, which may have counted it.
void step_recorder::adopt_keys(const step_tally& others) {
  if (others.rollout != tally_.rollout || others.step != tally_.step) return;
  for (const passed_key& key : others.passed_keys) {
    if (key.members != members_ || !owns(key.unit)) continue;
    for (const std::uint8_t losses : {key.first_losses, key.losses})
      count_unit(key.unit, arm_of(key.unit), static_cast<std::uint8_t>(losses | was_elsewhere));
  }
}

std::uint32_t step_recorder::arm_of(std::uint64_t unit) const noexcept {
  const auto end = std::ranges::upper_bound(bucket_ends_, bucket_of(unit));
  return static_cast<std::uint32_t>(end == bucket_ends_.end() ? 0 : end - bucket_ends_.begin() + 1);
}

// A key that several nodes counted would be taken for several independent units. Only keys are odd.
bool step_recorder::owns(std::uint64_t unit) const noexcept {
  return unit % 2 == 0 || mix(unit, 2) % nodes_ == rank_;
}

bool step_recorder::is_new(std::uint64_t content) {
  if (contents_.size() >= max_keys) contents_.clear();
  return content == 0 || contents_.insert(content).second;
}

namespace {

std::uint64_t unit_or_none(const step_recorder::call& incoming, std::uint64_t salt) {
  if (!incoming.routing_key.empty()) return unit_of(incoming.routing_key, salt);
  return incoming.is_nested ? mix(salt, incoming.id.value) << 1U : 0;
}

}  // namespace

step_recorder::assignment step_recorder::assign(const call& incoming, time_point now) {
  if (!tally_.alarm.empty() && !options_.holds) return {};
  const auto unit = unit_or_none(incoming, salt_);
  std::uint32_t arm = arm_of(unit != 0 ? unit : random_());
  const bool is_checked =
      arm != 0 && cross_check_ && cross_check_->is_due(unit) && tally_.alarm.empty();
  if (is_checked && random_.chance(0.5)) arm = 0;
  ++tally_.arms[arm].requests;
  if (rewards_ && owns(unit) && !is_checked) rewards_->add_call(incoming.id, unit, arm, now);
  const bool is_shadow = options_.kind == rollout_kind::shadow;
  if (is_shadow && arm != 0 && !is_new(incoming.content)) return {0};
  if (is_shadow || open_.size() >= max_open_calls) return {arm};
  // Some repeats are evidence too, one at a time, or a few inputs in a loop would prove nothing.
  if (!is_new(incoming.content) && (!open_.empty() || repeats_++ >= max_repeats)) return {arm};
  open_.push_back({.unit = unit, .arm = arm, .is_cross_checked = is_checked});
  return {arm, first_serial_ + open_.size() - 1};
}

// Both sides of a shadow get the same calls, so its keys do not matter.
bool step_recorder::samples_answer(const call& incoming, std::uint32_t arm) {
  const auto unit = options_.kind == rollout_kind::shadow ? 0 : unit_or_none(incoming, salt_);
  return owns(unit) && sampler_.takes(unit, arm);
}

void step_recorder::finish(std::uint64_t serial, const outcome& result) {
  auto overdue = overdue_.extract(serial);
  open_call& ended = overdue ? overdue.mapped() : open_.at(serial - first_serial_);
  ended.elapsed = std::max<duration>(result.elapsed, 0s);
  ended.has_failed = result.has_failed;
  ended.is_fault = result.is_fault;
  if (result.confidence) tally_.arms[ended.arm].confidence.add(*result.confidence);
  if (overdue) count(ended);
  count_in_order();
}

void step_recorder::count_in_order() {
  for (; !open_.empty(); ++first_serial_) {
    if (open_.front().elapsed >= 0s) {
      count(open_.front());
    } else if (first_serial_ < overdue_before_) {
      overdue_.emplace(first_serial_, open_.front());
    } else {
      return;
    }
    open_.pop_front();
  }
}

void step_recorder::pass_time(time_point now) {
  close_rewards(now);
  if (now < next_mark_) return;
  next_mark_ = now + patience;
  overdue_before_ = std::exchange(marked_serial_, first_serial_ + open_.size());
  count_in_order();
}

void step_recorder::count(const open_call& ended) {
  if (ended.is_cross_checked) return count_cross_checked(ended);
  if (cross_check_) cross_check_->count_usual(ended.unit, ended.arm, ended.is_fault);
  const bool knows_slow = slow_ > 0s;
  const auto losses =
      static_cast<std::uint8_t>((ended.has_failed ? had_error : 0) | (knows_slow ? was_timed : 0) |
                                (knows_slow && ended.elapsed > slow_ ? was_slow : 0));
  if (!knows_slow && ended.arm == 0 && !ended.has_failed) measure_slow(ended.elapsed);
  count_streak(ended);
  count_unit(ended.unit, ended.arm, losses);
}

void step_recorder::count_unit(std::uint64_t unit, std::uint32_t arm, std::uint8_t losses) {
  constexpr std::uint8_t any_loss = had_error | was_slow;
  bool is_first_call = true;
  if (unit != 0) {
    const bool is_sampled = keys_.size() < max_keys;
    const bool has_room = is_sampled || ((losses & any_loss) != 0 && keys_.size() < 2 * max_keys);
    if (!has_room && !keys_.contains(unit)) return;
    const auto [key, is_unseen] = keys_.try_emplace(unit, 0);
    is_first_call = is_unseen && is_sampled;
    losses &= static_cast<std::uint8_t>(~(key->second & any_loss));
    key->second |= losses;
  }
  if (!is_first_call && (losses & any_loss) == 0) return;
  if ((losses & (had_error | was_elsewhere)) == had_error) count_own_error(arm);
  if (!owns(unit)) return pass_key(unit, is_first_call, losses);
  arm_tally& counts = tally_.arms[arm];
  count_loss(counts.errors, is_first_call, (losses & had_error) != 0);
  if ((losses & was_timed) != 0) count_loss(counts.slow, is_first_call, (losses & was_slow) != 0);
}

// The owner may get no call of this key: all items of a partition come to one node.
void step_recorder::pass_key(std::uint64_t unit, bool is_first_call, std::uint8_t losses) {
  std::vector<passed_key>& passed = tally_.passed_keys;
  if (!is_first_call) {
    const auto found = std::ranges::find(passed, unit, &passed_key::unit);
    if (found != passed.end()) found->losses |= losses;
  } else if (members_ != 0 && passed.size() < max_passed_keys) {
    passed.push_back({.unit = unit, .members = members_, .first_losses = losses, .losses = losses});
  }
}

void step_recorder::count_cross_checked(const open_call& ended) {
  if (!ended.is_fault || !tally_.alarm.empty()) return;
  cross_check_->count_checked_fault(ended.unit, ended.arm);
  if (cross_check_->evidence() < alarm_evidence) return;
  tally_.alarm =
      concat({versions_[0], " had ", std::to_string(cross_check_->checked_faults(1)),
              " errors and ", active_name_, " ", std::to_string(cross_check_->checked_faults(0)),
              " on one node, while each got half of the calls of the same keys"});
}

// A few keys prove nothing, but their users must not be left with a version that fails all their calls.
void step_recorder::count_streak(const open_call& ended) {
  if (ended.arm == 0 && ended.has_failed) std::ranges::fill(streaks_, streak{});
  streak& own = streaks_[ended.arm];
  if (ended.arm == 0) {
    for (streak& each : streaks_) each.has_active_success |= !ended.has_failed && each.failures > 0;
    return;
  }
  own = ended.has_failed ? streak{own.failures + 1, own.has_active_success} : streak{};
  if (own.failures < max_failures_in_a_row || !own.has_active_success ||
      criteria_.errors.only_reports || !tally_.alarm.empty())
    return;
  tally_.alarm = concat({versions_[ended.arm - 1],
                         " has failed 30 calls in a row on one node, and ", active_name_, " none"});
}

void step_recorder::count_own_error(std::uint32_t arm) {
  ++own_errors_[arm];
  if (arm == 0 || criteria_.errors.only_reports || !tally_.alarm.empty()) return;
  const double percent = percents_[arm - 1];
  const double active_percent = 100.0 * (bucket_count - bucket_ends_.back()) / bucket_count;
  const double fraction = percent / (percent + active_percent);
  bets placed;
  placed.bet_on_failure({true, 1, static_cast<double>(own_errors_[arm])}, fraction);
  placed.bet_on_failure({false, 1, static_cast<double>(own_errors_[0])}, fraction);
  if (evidence_of(placed.fail) < alarm_evidence) return;
  tally_.alarm =
      concat({versions_[arm - 1], " had errors for ", std::to_string(own_errors_[arm]),
              " calls or keys on one node, in ", std::to_string(tally_.arms[arm].requests),
              " calls; ", active_name_, " for ", std::to_string(own_errors_[0]), " in ",
              std::to_string(tally_.arms[0].requests)});
}

// A failure needs no margin, so without the tolerance a version would fail for the microseconds that its
// colder processor caches cost.
void step_recorder::measure_slow(duration elapsed) {
  first_times_.push_back(elapsed);
  if (first_times_.size() < calls_to_measure) return;
  const auto percentile = first_times_.begin() + calls_to_measure * 95 / 100;
  std::ranges::nth_element(first_times_, percentile);
  slow_ = *percentile * 5 / 4 + 1ms;
}

bool step_recorder::add_reward(request_id id, double value) {
  if (!rewards_) return false;
  const rollout_rewards& range = *options_.rewards;
  return rewards_->add_reward(id,
                              std::clamp((value - range.min) / (range.max - range.min), 0.0, 1.0));
}

void step_recorder::close_rewards(time_point now) {
  if (!rewards_) return;
  while (const auto unit = rewards_->take_due(now)) {
    const double reward = unit->mean.value_or(0);
    arm_tally& arm = tally_.arms[unit->arm];
    arm.rewards.add(reward);
    if (unit->mean) ++arm.reported_rewards;
    if (options_.kind != rollout_kind::canary) continue;
    const observed_loss observed{unit->arm != 0, 1 - reward};
    tally_.reward_bets.bet_on_failure(observed, percents_[0] / 100);
    tally_.reward_bets.bet_on_pass(observed, percents_[0] / 100, criteria_.reward.margin);
  }
}

}  // namespace troupe::rollouts
