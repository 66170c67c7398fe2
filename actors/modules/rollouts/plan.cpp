#include "actors/modules/rollouts/plan.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <set>
#include <utility>

#include "actors/modules/rollouts/answer_changes.hpp"

namespace troupe {

std::string_view to_string(rollout_kind kind) noexcept {
  constexpr std::array names{"canary", "shadow", "experiment"};
  return names.at(static_cast<std::size_t>(kind));
}

std::string_view to_string(rollout_phase phase) noexcept {
  constexpr std::array names{"none", "loading",  "running",     "waiting",
                             "held", "promoted", "rolled_back", "ended"};
  return names.at(static_cast<std::size_t>(phase));
}

std::string_view to_string(rollout_verdict verdict) noexcept {
  constexpr std::array names{"inconclusive", "pass", "fail"};
  return names.at(static_cast<std::size_t>(verdict));
}

}  // namespace troupe

namespace troupe::rollouts {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_steps = 20;
constexpr std::size_t max_variants = 7;

error rejection(std::string_view reason) { return {errc::bad_input, std::string(reason)}; }

// Shares are whole buckets, so the tests know them exactly.
bool is_share(double percent) {
  return percent >= 0.01 && percent <= 100 &&
         std::abs(percent * 100 - std::round(percent * 100)) < 1e-6;
}

bool is_time(duration time) { return time >= 0s && time <= std::chrono::days(100); }

bool has_valid_margins(const rollout_criteria& criteria) {
  const auto is_margin = [](const rollout_criterion& each) {
    return each.margin > 0 && each.margin < 1;
  };
  return std::ranges::all_of(std::array{criteria.errors, criteria.latency, criteria.reward},
                             is_margin) &&
         std::ranges::all_of(
             std::array{criteria.nulls, criteria.shape, criteria.values},
             [&](const auto& each) { return !each || each->only_reports || is_margin(*each); });
}

error check_answer_options(const rollout_options& options) {
  const bool has_copies = options.kind == rollout_kind::shadow;
  if (options.tolerance && !(has_copies && *options.tolerance >= 0 && *options.tolerance <= 1))
    return rejection("only a shadow has a tolerance, from 0 to 1");
  if (has_copies && has_answer_criterion(options.criteria) && !has_valid_margins(options.criteria))
    return rejection("a margin is above 0 and below 1");
  const auto is_path = [](const std::string& path) { return !path.empty() && path.size() <= 200; };
  if (options.ignored_fields.size() > 16 || !std::ranges::all_of(options.ignored_fields, is_path))
    return rejection("a rollout ignores up to 16 fields, each with a name of 1 to 200 bytes");
  return {};
}

error check_steps(const rollout_options& options) {
  if (options.steps.empty() || options.steps.size() > max_steps)
    return rejection("a canary has 1 to 20 steps");
  double before = 0;
  for (const rollout_step& step : options.steps) {
    if (!is_share(step.percent) || step.percent <= before)
      return rejection("the shares of the steps must grow, from 0.01 to 100 % in steps of 0.01");
    if (!is_time(step.min_time)) return rejection("the time of a step is 0 to 100 days");
    if (!has_valid_margins(step.criteria.value_or(options.criteria)))
      return rejection("a margin is above 0 and below 1");
    before = step.percent;
  }
  if (is_bound(options) && options.steps.front().percent == 100)
    return rejection("objectives and alerts need a step below 100 % in which to watch them");
  if (options.needs_approval && options.steps.front().percent == 100)
    return rejection("approval needs a step below 100 % at which to wait");
  return options.lasts == 0s ? error{} : rejection("a canary has steps, and no time of its own");
}

error check_shares(const rollout_options& options, std::size_t versions) {
  if (options.percents.size() != versions || !std::ranges::all_of(options.percents, is_share))
    return rejection("each version needs one share, from 0.01 to 100 % in steps of 0.01");
  if (options.kind == rollout_kind::shadow) return {};
  if (std::reduce(options.percents.begin(), options.percents.end()) > 99.995)
    return rejection("the shares of the variants must leave some calls to the active version");
  if (options.lasts == 0s) return rejection("an experiment needs a time, such as --for 24h");
  return has_valid_margins(options.criteria) ? error{}
                                             : rejection("a margin is above 0 and below 1");
}

error check(const plan& target, const std::vector<std::string>& versions,
            const rollout_options& options) {
  const std::size_t max_versions = options.kind == rollout_kind::experiment ? max_variants : 1;
  if (versions.empty() || versions.size() > max_versions ||
      std::set(versions.begin(), versions.end()).size() != versions.size()) {
    return rejection("name one version, or for an experiment up to 7 different ones");
  }
  if (std::ranges::count(versions, target.primary) > 0)
    return rejection(concat({target.primary, " is the active version already"}));
  if (std::max(options.objectives.size(), options.alerts.size()) > 16)
    return rejection("a rollout is bound to 16 objectives and 16 alerts at most");
  const rollout_rewards rewards = options.rewards.value_or(rollout_rewards{});
  if (!is_time(options.lasts) || !is_time(options.slow) || !is_time(rewards.wait))
    return rejection("times are 0 to 100 days");
  if (!(rewards.min < rewards.max) || !std::isfinite(rewards.max - rewards.min))
    return rejection("the lowest reward must be below the highest");
  if (options.kind == rollout_kind::experiment && rewards.wait >= options.lasts)
    return rejection("an experiment needs a time, such as --for 24h, above the wait for rewards");
  return options.kind == rollout_kind::canary ? check_steps(options)
                                              : check_shares(options, versions.size());
}

void fill_in_defaults(rollout_options& options, std::size_t versions) {
  const bool is_experiment = options.kind == rollout_kind::experiment;
  if (options.kind != rollout_kind::canary) options.steps.clear();
  if (options.kind == rollout_kind::shadow) options.rewards.reset();
  if (options.kind != rollout_kind::canary && options.percents.empty()) {
    const double equal_share = std::floor(10'000 / static_cast<double>(versions + 1)) / 100;
    options.percents.assign(versions, is_experiment ? equal_share : 100);
  }
  if (is_experiment && !options.rewards) options.rewards = rollout_rewards{};
  if (options.rewards && options.rewards->wait == 0s)
    options.rewards->wait = is_experiment ? std::min<duration>(options.lasts / 4, 10min) : 1min;
}

std::string description_of(const rollout& running) {
  return concat({running.is_activation() ? "activation" : to_string(running.options.kind), " of ",
                 join(running.versions, ", ")});
}

error occupied(const rollout& running) {
  return rejection(concat({"the ", description_of(running), " is still ", to_string(running.phase),
                           "; promote or abort it first"}));
}

// Numbers of 53 bits pass through every reader of JSON.
rollout new_rollout(std::vector<std::string> versions, rollout_options options,
                    order_moment moment) {
  return {.id = mix(moment.random, 1) >> 11U,
          .salt = mix(moment.random, 2) >> 11U,
          .versions = std::move(versions),
          .options = std::move(options),
          .phase = rollout_phase::loading,
          .started = moment.now,
          .since = moment.now};
}

bool is_shadow(const rollout& running) { return running.options.kind == rollout_kind::shadow; }

bool widens(const rollout& next, const rollout& running) {
  return next.options.kind == rollout_kind::canary &&
         running.options.kind == rollout_kind::canary && next.versions == running.versions &&
         running.splits() && next.total_percent() > running.total_percent();
}

void withdraw(plan& target, const std::string& version) {
  std::erase(target.withdrawn, version);
  if (target.withdrawn.size() >= 100) target.withdrawn.erase(target.withdrawn.begin());
  target.withdrawn.push_back(version);
}

void replace_latest(plan& target, rollout next) {
  rollout ended = std::exchange(target.latest, std::move(next));
  ended.course.clear();
  if (ended.phase == rollout_phase::rolled_back) target.earlier_failure = std::move(ended);
}

}  // namespace

bool rollout::splits() const noexcept {
  return phase == rollout_phase::running || phase == rollout_phase::waiting ||
         phase == rollout_phase::held;
}

bool rollout::is_judged_shadow() const {
  return is_shadow(*this) &&
         std::ranges::any_of(answer_aspects, [this](const answer_aspect& aspect) {
           const std::optional<rollout_criterion>& rule = options.criteria.*aspect.criterion;
           return rule && !rule->only_reports;
         });
}

bool rollout::is_activation() const noexcept {
  return !options.steps.empty() && options.steps.front().percent == 100;
}

std::vector<double> rollout::percents() const {
  if (options.kind != rollout_kind::canary) return options.percents;
  return {options.steps.at(step).percent};
}

double rollout::total_percent() const {
  const std::vector<double> all = percents();
  return std::reduce(all.begin(), all.end());
}

const rollout_criteria& rollout::criteria() const {
  const bool has_own = step < options.steps.size() && options.steps[step].criteria;
  return has_own ? *options.steps[step].criteria : options.criteria;
}

step_tally rollout::empty_tally() const {
  return {.rollout = id, .step = step, .arms = std::vector<arm_tally>(versions.size() + 1)};
}

result<change> start(plan& target, std::vector<std::string> versions, rollout_options options,
                     order_moment moment) {
  fill_in_defaults(options, versions.size());
  if (auto problem = check(target, versions, options)) return problem;
  if (auto problem = check_answer_options(options)) return problem;
  rollout next = new_rollout(std::move(versions), std::move(options), moment);
  const rollout& running = target.latest;
  if (widens(next, running)) {
    next.salt = running.salt;
    if (!next.is_activation()) next.phase = rollout_phase::running;
  } else if (running.is_open() && (!is_shadow(running) || is_shadow(next))) {
    return occupied(running);
  }
  replace_latest(target, std::move(next));
  return change{"start", concat({description_of(target.latest), " at ",
                                 short_number(target.latest.total_percent(), 4), " %"})};
}

result<change> activate(plan& target, const std::string& version, order_moment moment) {
  const rollout& running = target.latest;
  const bool is_on_trial = running.is_open() && std::ranges::count(running.versions, version) > 0;
  if (running.is_open() && !is_on_trial && !is_shadow(running)) return occupied(running);
  if (version == target.primary || (is_on_trial && running.is_activation())) return change{};
  if (is_on_trial && running.splits() && !is_shadow(running))
    return commit(target, version, "by order", moment.now);
  replace_latest(target, new_rollout({version}, {.steps = {{100}}}, moment));
  return change{"start", description_of(target.latest)};
}

result<change> abort(plan& target, order_moment moment) {
  if (!target.latest.is_open()) return rejection("no rollout runs");
  return conclude(target,
                  is_shadow(target.latest) ? rollout_phase::ended : rollout_phase::rolled_back,
                  "by order", moment.now);
}

result<change> roll_back(plan& target, order_moment moment) {
  const rollout& running = target.latest;
  if (running.is_open() && running.is_rollback) return change{};
  if (running.is_open() && (!is_shadow(running) || target.previous.empty()))
    return abort(target, moment);
  if (target.previous.empty())
    return rejection("there is no previous version to go back to; activate one by its name");
  // The order was probably meant for that rollout, and the judge or another operator was faster.
  if (running.phase == rollout_phase::rolled_back && !running.is_rollback) {
    return rejection(concat({"the ", description_of(running), " was taken back already; to leave ",
                             target.primary, " as well, activate ", target.previous}));
  }
  replace_latest(target, new_rollout({target.previous}, {.steps = {{100}}}, moment));
  target.latest.is_rollback = true;
  return change{"rollback", concat({"from ", target.primary, " to ", target.previous})};
}

// Plans are read from time to time, so the two may be several orders apart.
bool takes_back_answers(const plan& before, const plan& after) {
  const auto serves = [](const plan& current, const std::string& version) {
    return version == current.primary || (current.latest.splits() && !is_shadow(current.latest) &&
                                          std::ranges::count(current.latest.versions, version) > 0);
  };
  const bool has_missed_orders = before.latest.id != after.latest.id;
  return std::ranges::any_of(after.withdrawn, [&](const std::string& version) {
    const bool is_new = std::ranges::count(before.withdrawn, version) == 0;
    return (serves(before, version) && !serves(after, version)) || (is_new && has_missed_orders);
  });
}

change conclude(plan& target, rollout_phase phase, std::string reason, store_time now) {
  rollout& ended = target.latest;
  ended.phase = phase;
  ended.since = now;
  ended.reason = std::move(reason);
  for (const std::string& version : ended.versions) {
    if (phase == rollout_phase::rolled_back) withdraw(target, version);
  }
  return {std::string(to_string(phase)), concat({description_of(ended), ": ", ended.reason})};
}

// A second rollback must not return to the version that the first one has left.
change commit(plan& target, std::string version, const std::string& reason, store_time now) {
  const std::string before = std::exchange(target.primary, std::move(version));
  target.previous = target.latest.is_rollback ? "" : before;
  target.primary_since = now;
  std::erase(target.withdrawn, target.primary);
  if (target.latest.is_rollback) withdraw(target, before);
  return conclude(target, rollout_phase::promoted,
                  concat({target.primary, " has replaced ", before, ", ", reason}), now);
}

}  // namespace troupe::rollouts
