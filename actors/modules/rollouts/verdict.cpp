#include "actors/modules/rollouts/verdict.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>

namespace troupe::rollouts {
namespace {

constexpr double alpha = 0.01;

double as_real(std::uint64_t count) { return static_cast<double>(count); }

std::vector<double> with_active(std::vector<double> percents) {
  percents.insert(percents.begin(), 100 - std::reduce(percents.begin(), percents.end()));
  return percents;
}

// A loss is evidence against a version whenever it comes, once for each unit. A pass needs a sample, and
// that is the first call of each unit.
bets bets_on(const loss_counts& candidate, const loss_counts& active, double fraction,
             double margin) {
  bets out;
  for (const bool is_candidate : {true, false}) {
    const loss_counts& counts = is_candidate ? candidate : active;
    out.bet_on_failure({is_candidate, 1, as_real(counts.losses + counts.later_losses)}, fraction);
    out.bet_on_pass({is_candidate, 1, as_real(counts.losses)}, fraction, margin);
    out.bet_on_pass({is_candidate, 0, as_real(counts.units - counts.losses)}, fraction, margin);
  }
  return out;
}

double loss_fraction(const loss_counts& counts) {
  const std::uint64_t losses = counts.losses + counts.later_losses;
  return losses == 0 ? 0 : as_real(losses) / as_real(std::max(counts.units, losses));
}

double in_range(double scaled, const rollout& running) {
  const rollout_rewards range = running.options.rewards.value_or(rollout_rewards{});
  return range.min + scaled * (range.max - range.min);
}

// Their `fail` and `pass` are still plain evidence.
std::vector<criterion_result> criteria_of(const rollout& running, const step_tally& tally) {
  const std::vector<double> percents = with_active(running.percents());
  const rollout_criteria& rules = running.criteria();
  const arm_tally& active = tally.arms.at(0);
  std::vector<criterion_result> out;
  for (std::size_t index = 1; index < percents.size(); ++index) {
    const arm_tally& arm = tally.arms.at(index);
    const auto add = [&](const char* name, const rollout_criterion& rule, const bets& placed,
                         std::uint64_t units, std::pair<double, double> values) {
      out.push_back({.name = name,
                     .version = running.versions[index - 1],
                     .only_reports = rule.only_reports,
                     .fail = evidence_of(placed.fail),
                     .pass = evidence_of(placed.pass),
                     .units = units,
                     .value = values.first,
                     .active_value = values.second});
    };
    const auto add_counts = [&](const char* name, const rollout_criterion& rule,
                                loss_counts arm_tally::* counts) {
      const double fraction = percents[index] / (percents[index] + percents[0]);
      add(name, rule, bets_on(arm.*counts, active.*counts, fraction, rule.margin),
          (arm.*counts).units, {loss_fraction(arm.*counts), loss_fraction(active.*counts)});
    };
    add_counts("errors", rules.errors, &arm_tally::errors);
    // A version that fails most calls is no measure of time, so the one that mends it may be slower.
    const bool mends =
        out.back().active_value > 0.5 && out.back().value < out.back().active_value / 2;
    add_counts("latency",
               {rules.latency.margin,
                rules.latency.only_reports || (mends && running.options.slow == duration{0})},
               &arm_tally::slow);
    if (running.options.kind == rollout_kind::canary && running.options.rewards) {
      add("reward", rules.reward, tally.reward_bets, arm.rewards.count,
          {in_range(arm.rewards.mean(), running), in_range(active.rewards.mean(), running)});
    }
  }
  return out;
}

std::vector<variant_result> variants_of(const rollout& running, const std::string& primary,
                                        const step_tally& tally) {
  const std::vector<double> percents = with_active(running.percents());
  std::vector<variant_result> out;
  for (std::size_t index = 0; index < percents.size(); ++index) {
    const arm_tally& arm = tally.arms.at(index);
    const double mean = arm.rewards.mean();
    const double width = 1.96 * arm.rewards.uncertainty();
    out.push_back({.version = index == 0 ? primary : running.versions[index - 1],
                   .percent = percents[index],
                   .requests = arm.requests,
                   .units = arm.rewards.count,
                   .reward = in_range(mean, running),
                   .low = in_range(std::max(0.0, mean - width), running),
                   .high = in_range(std::min(1.0, mean + width), running)});
    if (arm.confidence.count > 0) out.back().confidence = arm.confidence.mean();
  }
  return out;
}

// Two-sided tests of the difference of two means, at 5 % for all pairs together (Bonferroni).
const arm_tally* clear_best(const std::vector<arm_tally>& arms) {
  constexpr std::uint64_t min_units = 30;  // for the means to be about normal
  const auto best =
      std::ranges::max_element(arms, {}, [](const arm_tally& arm) { return arm.rewards.mean(); });
  const double pairs = as_real(arms.size() * (arms.size() - 1)) / 2;
  for (const arm_tally& other : arms) {
    if (other.rewards.count < min_units) return nullptr;
    if (&other == &*best) continue;
    const double lead = best->rewards.mean() - other.rewards.mean();
    const double spread = std::hypot(best->rewards.uncertainty(), other.rewards.uncertainty());
    if (lead <= 0 || (spread > 0 && std::erfc(lead / spread / std::numbers::sqrt2) >= 0.05 / pairs))
      return nullptr;
  }
  return &*best;
}

std::string comparison_of(const criterion_result& result, const std::string& primary) {
  if (!result.finding.empty()) return result.finding;
  const auto text = [&](double value) {
    return result.name == "reward" ? short_number(value) : percent_text(value, 2);
  };
  return concat({result.version, " has ", result.name == "reward" ? "a mean reward of " : "",
                 text(result.value), result.name == "latency" ? " slow calls" : "",
                 result.name == "errors" ? " errors" : "", " against ", text(result.active_value),
                 " of ", primary, ", after ", std::to_string(result.units), " calls or keys"});
}

void decide_criteria(std::vector<criterion_result>& criteria, std::uint32_t step) {
  const auto deciding = std::ranges::count(criteria, false, &criterion_result::only_reports);
  const double to_fail =
      std::log(std::max(1.0, static_cast<double>(deciding)) / alpha) + step * std::numbers::ln2;
  for (criterion_result& result : criteria) {
    result.fail = std::clamp(result.fail / to_fail, 0.0, 1.0);
    result.pass = std::clamp(result.pass / -std::log(alpha), 0.0, 1.0);
    if (result.pass == 1) result.verdict = rollout_verdict::pass;
    if (result.fail == 1) result.verdict = rollout_verdict::fail;
  }
}

bool misses_rewards(const assessment& current, const step_tally& tally) {
  const auto reward = std::ranges::find(current.criteria, "reward", &criterion_result::name);
  return reward != current.criteria.end() && !reward->only_reports &&
         std::ranges::none_of(tally.arms, &arm_tally::reported_rewards);
}

// Of those that decide: the nearest to a failure, and the farthest from a pass.
std::pair<const criterion_result*, const criterion_result*> extremes_of(const assessment& current) {
  const criterion_result* worst = nullptr;
  const criterion_result* slowest = nullptr;
  for (const criterion_result& result : current.criteria) {
    if (result.only_reports) continue;
    if (worst == nullptr || result.fail > worst->fail) worst = &result;
    if (slowest == nullptr || result.pass < slowest->pass) slowest = &result;
  }
  return {worst, slowest};
}

void decide(assessment& out, const std::string& primary, const step_tally& tally) {
  const auto [worst, slowest] = extremes_of(out);
  out.fail = worst != nullptr ? worst->fail : 0;
  out.pass = slowest != nullptr ? slowest->pass : 1;
  if (!tally.alarm.empty()) {
    out.fail = 1;
    out.verdict = rollout_verdict::fail;
    out.reason = tally.alarm;
  } else if (out.has_ratio_mismatch) {
    out.reason = "the calls are not divided as the shares say, so there is no verdict";
  } else if (worst != nullptr && out.fail == 1) {
    out.verdict = rollout_verdict::fail;
    out.reason = comparison_of(*worst, primary);
  } else if (tally.arms.back().requests == 0) {
    out.reason = "the new version has had no call yet";
  } else if (misses_rewards(out, tally)) {
    out.reason = "no reward was reported yet";
  } else if (slowest != nullptr && out.pass < 1) {
    out.reason = concat({"more evidence is needed: ", comparison_of(*slowest, primary)});
  } else {
    out.verdict = rollout_verdict::pass;
    out.reason = "all criteria are met";
  }
}

std::vector<answer_comparison> answers_of(const rollout& running, const step_tally& tally) {
  std::vector<answer_comparison> out;
  for (const std::string& version : running.versions) {
    out.push_back(compare_answers(tally.answers, out.size() + 1, running.options.ignored_fields));
    out.back().version = version;
  }
  return out;
}

criterion_result answer_criterion(const answer_comparison& compared, std::size_t aspect,
                                  double margin, const std::string& primary) {
  const auto& [clearest, max_difference] = compared.aspects.at(aspect);
  criterion_result out{.name = answer_aspects.at(aspect).name,
                       .version = compared.version,
                       .fail = std::clamp(clearest.min_difference / margin, 0.0, 1.0),
                       .pass = max_difference >= 1 ? 0 : margin / std::max(margin, max_difference),
                       .units = compared.answers,
                       .value = clearest.fraction,
                       .active_value = clearest.active_fraction};
  if (out.pass == 1) out.verdict = rollout_verdict::pass;
  if (out.fail == 1) out.verdict = rollout_verdict::fail;
  out.finding =
      out.fail > 0
          ? clearest.sentence(compared.version, primary)
          : concat({"the ", out.name, " of ", compared.version, " may differ in ",
                    percent_text(std::min(1.0, max_difference), 1), " of the answers, after ",
                    std::to_string(compared.answers), " of them"});
  return out;
}

void add_answer_criteria(assessment& out, const rollout_criteria& rules,
                         const std::string& primary) {
  for (const answer_comparison& compared : out.answers) {
    for (std::size_t aspect = 0; aspect < answer_aspects.size(); ++aspect) {
      const std::optional<rollout_criterion>& rule = rules.*answer_aspects.at(aspect).criterion;
      if (rule && !rule->only_reports)
        out.criteria.push_back(answer_criterion(compared, aspect, rule->margin, primary));
    }
  }
}

// Wide margins pass after a few calls, so a finding that is not proven yet already keeps a canary from passing.
void note_finding(assessment& out, const std::string& finding, bool is_proven) {
  if (finding.empty() || out.verdict == rollout_verdict::fail || !out.concern.empty()) return;
  if (is_proven) out.concern = finding;
  out.verdict = rollout_verdict::inconclusive;
  out.reason = concat({is_proven ? "" : "more evidence is needed: ", finding});
}

// A criterion replaces the default for its aspect. The winner of an experiment cannot wait for more evidence.
void note_losses(assessment& out, const rollout& running, const std::string& primary) {
  const bool is_canary = running.options.kind == rollout_kind::canary;
  for (const answer_comparison& compared : out.answers) {
    if (!is_canary && compared.version != out.winner) continue;
    for (const std::optional<answer_change>& loss : {compared.lost_value, compared.lost_fields}) {
      if (!loss || running.criteria().*answer_aspects.at(loss->aspect).criterion) continue;
      note_finding(out, loss->sentence(compared.version, primary),
                   loss->min_difference > 0 || !is_canary);
    }
  }
}

bool heads_for_rollback(const assessment& found, const rollout_criterion& errors) {
  return std::ranges::any_of(found.criteria, [&](const criterion_result& each) {
    return each.name == "errors" && !each.only_reports &&
           each.value - each.active_value > errors.margin;
  });
}

double log_factorial(double count) {
  int sign = 0;  // std::lgamma writes a global.
  return ::lgamma_r(count + 1, &sign);
}

// The likelihood ratio of a uniform mixture of all fractions against the margin. It may be read after every copy.
criterion_result criterion_of_copies(const shadow_tally& copies, const std::string& version,
                                     double margin) {
  const std::uint64_t units = copies.same + copies.different + copies.failed;
  const double same = as_real(copies.same);
  const double others = as_real(units) - same;
  const double evidence = log_factorial(same) + log_factorial(others) -
                          log_factorial(same + others + 1) - others * std::log(margin) -
                          same * std::log1p(-margin);
  criterion_result out{.name = "values",
                       .version = version,
                       .units = units,
                       .value = others / std::max(1.0, as_real(units))};
  (out.value > margin ? out.fail : out.pass) = std::clamp(evidence / -std::log(alpha), 0.0, 1.0);
  if (out.pass == 1) out.verdict = rollout_verdict::pass;
  if (out.fail == 1) out.verdict = rollout_verdict::fail;
  out.finding =
      concat({std::to_string(copies.same), " responses were the same, ",
              std::to_string(copies.different), " different, ", std::to_string(copies.failed),
              " errors; ", std::to_string(copies.dropped), " copies were dropped"});
  return out;
}

// Both versions answer the same requests, so values are compared in pairs. Their distributions can be alike
// although each answer differs, as with normalized embeddings.
assessment assess_shadow(const rollout& running, const std::string& primary,
                         const step_tally& tally) {
  constexpr double default_margin = 0.01;
  rollout_criteria rules = running.criteria();
  const rollout_criterion values = rules.values.value_or(rollout_criterion{.only_reports = true});
  const criterion_result pairs = criterion_of_copies(
      tally.shadow, running.versions.front(), values.only_reports ? default_margin : values.margin);
  assessment out{.reason = pairs.finding, .answers = answers_of(running, tally)};
  if (!running.is_judged_shadow()) {
    out.verdict = pairs.verdict;
    return out;
  }
  if (values.only_reports) {  // The other criteria see only the copies that have succeeded.
    const shadow_tally& copies = tally.shadow;
    criterion_result& errors = out.criteria.emplace_back(
        criterion_of_copies({.same = copies.same + copies.different, .failed = copies.failed},
                            pairs.version, rules.errors.margin));
    errors.name = "errors";
    errors.only_reports = rules.errors.only_reports;
    errors.finding = pairs.finding;
  } else {
    out.criteria.push_back(pairs);
  }
  rules.values.reset();
  add_answer_criteria(out, rules, primary);
  decide(out, primary, tally);
  return out;
}

}  // namespace

bool is_ratio_mismatch(const std::vector<double>& percents, const step_tally& tally) {
  // The 99.9th percentiles for 1 to 7 degrees of freedom.
  constexpr std::array critical{10.828, 13.816, 16.266, 18.467, 20.515, 22.458, 24.322};
  const std::vector<double> all = with_active(percents);
  double units = 0;
  for (const arm_tally& arm : tally.arms) units += as_real(arm.errors.units);
  double statistic = 0;
  for (std::size_t index = 0; index < all.size(); ++index) {
    const double expected = units * all[index] / 100;
    if (expected < 5) return false;  // The test does not hold for fewer.
    statistic += std::pow(as_real(tally.arms.at(index).errors.units) - expected, 2) / expected;
  }
  return statistic > critical.at(percents.size() - 1);
}

assessment assess(const rollout& running, const std::string& primary, const step_tally& tally) {
  if (running.phase == rollout_phase::none || running.is_activation()) return {};
  if (running.options.kind == rollout_kind::shadow) return assess_shadow(running, primary, tally);
  assessment out{.has_ratio_mismatch = is_ratio_mismatch(running.percents(), tally),
                 .criteria = criteria_of(running, tally),
                 .variants = variants_of(running, primary, tally),
                 .answers = answers_of(running, tally)};
  decide_criteria(out.criteria, running.step);
  add_answer_criteria(out, running.criteria(), primary);
  decide(out, primary, tally);
  const bool may_have_winner =
      running.options.kind == rollout_kind::experiment && !out.has_ratio_mismatch;
  if (const arm_tally* best = may_have_winner ? clear_best(tally.arms) : nullptr)
    out.winner = out.variants[static_cast<std::size_t>(best - tally.arms.data())].version;
  note_losses(out, running, primary);
  if (running.options.kind != rollout_kind::canary) return out;
  out.workers = compare_workers(running, primary, tally.workers);
  // A canary that waits gets no calls, so its errors would never be proven.
  note_finding(out, out.workers.proof, !heads_for_rollback(out, running.criteria().errors));
  note_finding(out, out.workers.suspicion, false);
  return out;
}

}  // namespace troupe::rollouts
