#include "runtime/apps/detection/input/incident_explainer.hpp"

#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <set>

#include "actors/apps/detection/story.hpp"

namespace troupe::explanation {
namespace {

using detection::engine_kind;
using detection::evidence;
using detection::incident;

std::string measured_text(double value) {
  if (std::isnan(value)) return "unknown";
  return std::abs(value) >= 100 ? fmt::format("{:.0f}", value) : fmt::format("{:.3g}", value);
}

std::string detector_text(const evidence& reason) {
  constexpr std::array<std::string_view, detection::engine_names.size()> nouns{
      "rule", "statistic", "model", "baseline's check", "outside alert", "list of indicators"};
  return fmt::format("{} {}", nouns.at(static_cast<std::size_t>(reason.engine)), reason.detector);
}

bool alerts_alone(const evidence& reason) {
  return reason.is_sure && reason.score >= 1 && reason.engine != engine_kind::models;
}

// The vote lists an outlier with any incident of its flow, but counts it only for an anomaly.
bool is_counted(const incident& alert, const evidence& reason) {
  return reason.kind != detection::threat::anomaly || alert.kind == reason.kind;
}

std::vector<std::string> counted_engines(const incident& alert) {
  std::set<std::string> names;
  for (const evidence& reason : alert.reasons)
    if (reason.score >= 1 && is_counted(alert, reason)) names.emplace(name_of(reason.engine));
  return {names.begin(), names.end()};
}

std::string ground_of_vote(const incident& alert) {
  if (alert.reasons.front().detector == detection::sum_detector)
    return alert.reasons.front().summary;
  const auto sure = std::ranges::find_if(alert.reasons, alerts_alone);
  if (sure != alert.reasons.end())
    return fmt::format("the {} is sure, and needs no second engine", detector_text(*sure));
  const std::vector<std::string> engines = counted_engines(alert);
  if (engines.size() < 2) return "one engine was asked alone";
  return fmt::format("the engines {} agree", join(engines, " and "));
}

std::string_view role_of_models(const incident& alert) {
  if (std::ranges::count(alert.reasons, engine_kind::models, &evidence::engine) == 0)
    return "No model had a part in it.";
  incident rest = alert;
  std::erase_if(rest.reasons, [](const auto& each) { return each.engine == engine_kind::models; });
  return std::ranges::any_of(rest.reasons, alerts_alone) || counted_engines(rest).size() > 1
             ? "The evidence would suffice without the models."
             : "Without the models there would be no alert.";
}

path_step step_of_engine(const incident& alert, const evidence& reason) {
  std::string passed(name_of(reason.kind));
  if (reason.score < 1) {
    passed += fmt::format(", weak with a score of {:.2f}", reason.score);
  } else if (!is_counted(alert, reason)) {
    passed += ", without a vote";
  } else {
    passed += alerts_alone(reason) ? ", sure" : ", needs a second engine";
  }
  if (!reason.measurements.empty()) {
    const detection::measurement& first = reason.measurements.front();
    passed += fmt::format(" ({} {}", first.name, measured_text(first.value));
    if (!std::isnan(first.threshold)) passed += ", limit " + measured_text(first.threshold);
    passed += ')';
  }
  return {detector_text(reason), passed};
}

/// What differs between boosted trees and the isolation forest.
struct tree_model_kind {
  std::string_view method;
  std::string_view score;
  double (*link)(double);
};

tree_model_kind tree_kind_of(const detection::model_explanation& terms) {
  if (terms.output == "log-odds")
    return {"TreeSHAP", "a probability", [](double sum) { return 1 / (1 + std::exp(-sum)); }};
  return {"interventional TreeSHAP", "an isolation", [](double sum) { return std::exp2(sum); }};
}

const detection::feature_info& feature_named(std::string_view name) {
  return detection::all_features.at(
      static_cast<std::size_t>(detection::find_feature(name).value()));
}

std::vector<contribution> sums_by_group(const std::vector<contribution>& features) {
  std::vector<contribution> groups;
  for (const contribution& each : features) {
    auto group = std::ranges::find(groups, each.member, &contribution::name);
    if (group == groups.end()) group = groups.insert(group, {each.member});
    group->value += each.value;
  }
  return groups;
}

// The link is not linear, so each group gets its Shapley value. They are few enough for all subsets.
std::vector<contribution> confidence_by_group(const decision& explained, double (*link)(double)) {
  std::vector<contribution> groups = sums_by_group(explained.features);
  const std::size_t count = groups.size();
  std::vector<double> scores(std::size_t{1} << count, explained.expected);
  for (std::size_t subset = 1; subset < scores.size(); ++subset)
    scores[subset] = scores[subset & (subset - 1)] +
                     groups[static_cast<std::size_t>(std::countr_zero(subset))].value;
  std::ranges::transform(scores, scores.begin(), link);
  for (contribution& group : groups) group.value = 0;
  for (std::size_t subset = 1; subset < scores.size(); ++subset) {
    const double size = std::popcount(subset);
    const auto all = static_cast<double>(count);
    const double weight = std::tgamma(size) * std::tgamma(all - size + 1) / std::tgamma(all + 1);
    for (std::size_t index = 0; index < count; ++index)
      groups[index].value +=
          weight * (scores[subset] - scores[subset & ~(std::size_t{1} << index)]);
  }
  groups.push_back({"calibration", scores.front()});
  return groups;
}

std::string sign_text(const contribution& part) {
  return fmt::format("{} = {}", part.name, measured_text(part.input.value_or(NAN)));
}

// The features are sorted by their absolute contributions.
std::vector<std::string> suspicion_reasons(const decision& explained, std::string_view score) {
  const std::string verdict =
      fmt::format("The model {} answers \"{}\" with {} of {:.1f} %.", explained.model,
                  explained.answer, score, 100 * explained.confidence);
  std::vector<contribution> in_favour;
  std::vector<contribution> against;
  for (const contribution& each : explained.features)
    (each.value > 0 ? in_favour : against).push_back(each);
  const std::string runner_up = fmt::format("The runner-up is ordinary traffic with {:.1f} %",
                                            100 * (1 - explained.confidence));
  if (in_favour.empty())
    return {verdict, runner_up + ", and only the model's expected value speaks against it."};
  return {verdict,
          fmt::format("The strongest sign is {}, which adds {:.2f} to the {}.",
                      sign_text(in_favour[0]), in_favour[0].value, explained.output),
          fmt::format("{}: {} speaks for it, and {} against it.", runner_up,
                      against.empty() ? "no feature" : sign_text(against[0]),
                      in_favour.size() > 1 ? sign_text(in_favour[1]) + " is a further sign"
                                           : "only that sign")};
}

path_step step_of_vote(const incident& alert) {
  return {"vote", fmt::format("{} ({}), because {}", name_of(alert.kind), name_of(alert.level),
                              ground_of_vote(alert))};
}

}  // namespace

vote_explanation explain_vote(const incident& alert) {
  vote_explanation out{
      .reasons = {fmt::format("The vote passed because {}.", ground_of_vote(alert)),
                  std::string(role_of_models(alert))}};
  for (const evidence& reason : alert.reasons) out.path.push_back(step_of_engine(alert, reason));
  out.path.push_back(step_of_vote(alert));
  return out;
}

decision explain_suspicion(const incident& alert, const evidence& reason) {
  const detection::model_explanation terms = reason.explain();
  const tree_model_kind kind = tree_kind_of(terms);
  decision out{.subject = "the flow with the highest score",
               .model = reason.detector,
               .answer = std::string(name_of(reason.kind)),
               .confidence = kind.link(terms.value),
               .method = std::string(kind.method),
               .output = terms.output,
               .expected = terms.expected,
               .value = terms.value};
  for (const auto& part : terms.features)
    out.features.push_back({.name = part.name,
                            .value = part.contribution,
                            .member = std::string(feature_named(part.name).group),
                            .input = part.value});
  out.confidence_parts = confidence_by_group(out, kind.link);
  out.reasons = suspicion_reasons(out, kind.score);
  out.path = {
      {"features", fmt::format("{} with an effect", out.features.size())},
      {"trees", fmt::format("{} {:.2f}, expected {:.2f}", out.output, out.value, out.expected)},
      step_of_engine(alert, reason),
      step_of_vote(alert)};
  return out;
}

}  // namespace troupe::explanation
