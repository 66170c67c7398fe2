#include "actors/apps/explanation/explain_group.hpp"

#include <troupe/support/number_text.hpp>

#include <fmt/core.h>

#include "actors/apps/explanation/flow_explainer.hpp"
#include "actors/apps/explanation/question_explainer.hpp"

namespace troupe::explanation {
namespace {

// These are above the largest costs that bench_explanations measures.
constexpr duration flow_cost = std::chrono::milliseconds(30);
constexpr duration cost_per_column = std::chrono::microseconds(100);  // for one network

error out_of_time() { return {errc::deadline_exceeded, "no time was left"}; }

std::string passed_by(const stage_report& report, const findings& found) {
  if (report.stage == stage_id::statistics && found.stats) {
    return fmt::format("{} messages, {} content, {:.1f} bits a byte", found.stats->messages,
                       to_string(found.stats->content), found.stats->entropy);
  }
  if (report.stage == stage_id::grammar && found.grammar) {
    return fmt::format("a {} format; types: {}", found.grammar->is_text ? "text" : "binary",
                       found.grammar->types.size());
  }
  if (report.stage == stage_id::parser && found.parse)
    return fmt::format("{} of {} messages fit", found.parse->parsed, found.parse->messages);
  if (report.stage == stage_id::classifier && found.protocol) {
    const auto& label = found.protocol->overall.label;
    return fmt::format("{}, as {} of {} flows", label.value_or("unknown"),
                       std::ranges::count(found.protocol->flows, label, &verdict::label),
                       found.protocol->flows.size());
  }
  if (report.stage == stage_id::validator && found.validity)
    return fmt::format("{} of {} fit the format that was learned from them", found.validity->valid,
                       found.validity->messages);
  return fmt::format("nothing: {}", report.reason);
}

std::vector<std::size_t> deciding_flows(const classification& protocol) {
  std::vector<std::size_t> indices;
  for (const verdict::candidate& candidate : protocol.overall.candidates) {
    const auto best = std::ranges::max_element(protocol.flows, {}, [&](const verdict& each) {
      const bool agrees = !each.candidates.empty() && each.candidates[0].label == candidate.label;
      return agrees ? each.confidence : -1;
    });
    indices.push_back(static_cast<std::size_t>(best - protocol.flows.begin()));
  }
  if (indices.empty()) indices.push_back(0);
  return indices;
}

error explain_protocol(const traffic_group& group, const classification* protocol,
                       const explanation_context& context, group_explanation& out) {
  if (protocol == nullptr || protocol->flows.empty() ||
      protocol->flows.size() != group.flows.size())
    return {errc::unavailable, "the result has no verdicts of flows"};
  if (!context.classifier) return {errc::unavailable, "its model is not loaded"};
  flow_explainer explainer(*context.classifier);
  for (const std::size_t index : deciding_flows(*protocol)) {
    if (!context.has_time(flow_cost)) return out_of_time();
    result<decision> explained =
        explainer.explain(group, group.flows[index], protocol->flows[index]);
    if (!explained) return explained.error();
    out.protocol.push_back(*std::move(explained));
  }
  return {};
}

error explain_question(const network_question& question, const explanation_context& context,
                       group_explanation& out) {
  const std::size_t count =
      std::min(question.outcomes.size(), context.max_format_decisions - out.format.size());
  out.further_borders += question.outcomes.size() - count;
  if (count == 0) return {};
  const duration cost =
      cost_per_column * std::ssize(question.probabilities) * std::ssize(question.networks);
  if (!context.has_time(2 * cost)) return out_of_time();
  const question_explainer explainer(question, question.outcomes[count - 1].position);
  for (const network_question::outcome& chosen : std::span(question.outcomes).first(count)) {
    if (!context.has_time(cost)) return out_of_time();
    out.format.emplace_back(explainer.explain(chosen)).model = context.grammar->name;
  }
  return {};
}

error explain_format(const traffic_group& group, const discovery_result& answer,
                     const explanation_context& context, group_explanation& out) {
  const format* found = answer.found.grammar.get();
  if (found == nullptr || found->cut_short)
    return {errc::unavailable, "the result has no complete one"};
  if (!context.grammar) return {errc::unavailable, "it was refined, or its model is not loaded"};
  const auto stage = std::ranges::find(answer.stages, stage_id::grammar, &stage_report::stage);
  if (!context.has_time(stage == answer.stages.end() ? duration() : 2 * stage->elapsed))
    return out_of_time();
  const quality_mode mode =
      answer.fallback_used == fallback::fast ? quality_mode::fast : answer.mode;
  const auto questions =
      repeat_inference(group, *found, {mode, context.seed}, *context.grammar, context.has_time);
  if (!questions) return questions.error();
  for (const network_question& question : *questions) {
    if (error problem = explain_question(question, context, out)) return problem;
  }
  return {};
}

}  // namespace

group_explanation explain_group(const traffic_group& group, const discovery_result& answer,
                                const explanation_context& context) {
  group_explanation out;
  for (const stage_report& report : answer.stages)
    out.path.push_back({std::string(to_string(report.stage)), passed_by(report, answer.found)});
  if (const error problem = explain_protocol(group, answer.found.protocol.get(), context, out))
    out.missing.push_back(fmt::format("protocol: {}", problem.text));
  if (const error problem = explain_format(group, answer, context, out))
    out.missing.push_back(fmt::format("format: {}", problem.text));
  return out;
}

}  // namespace troupe::explanation
