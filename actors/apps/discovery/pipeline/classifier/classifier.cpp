#include "actors/apps/discovery/pipeline/classifier/classifier.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>
#include <utility>

#include "actors/apps/discovery/pipeline/classifier/evidence.hpp"
#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier/generic_text.hpp"

namespace troupe::classifier {
namespace {

constexpr std::size_t candidate_count = 3;

std::string too_few_bytes_text(std::size_t bytes, std::size_t min_bytes) {
  auto text = std::to_string(bytes);
  text.insert(0, "abstained: too little to tell, ").append(" bytes that are not repeated where ");
  return text.append(std::to_string(min_bytes)).append(" are needed");
}

// The confidence is calibrated for networks, where most flows have a known protocol. People make logs of
// protocols that nobody knows, so there the odds of every label are lower by this factor.
constexpr double odds_in_logs = 0.05;

using rated_candidate = std::pair<double, label_candidate>;

// Returns the candidates with their confidences, best first.
std::vector<rated_candidate> rate_candidates(const calibration& calibrator,
                                             std::span<const label_candidate> candidates,
                                             bool is_log) {
  std::vector<rated_candidate> rated;
  double total = 0;
  for (const auto& candidate : candidates) {
    auto confidence = calibrator.confidence(candidate.inputs);
    if (is_log)
      confidence = odds_in_logs * confidence / (odds_in_logs * confidence + 1 - confidence);
    total += rated.emplace_back(confidence, candidate).first;
  }
  for (auto& entry : rated) entry.first /= std::max(total, 1.0);  // Only one can be right.
  std::ranges::stable_sort(rated, std::ranges::greater{}, &rated_candidate::first);
  return rated;
}

verdict header_verdict(const declared_protocol& declared) {
  return {.label = declared.name,
          .confidence = 1,
          .candidates = {{declared.name, 1}},
          .packets_used = 1,
          .evidence = {declared.evidence},
          .named_by = verdict::source::header};
}

std::string low_confidence_text(double confidence, double threshold) {
  return "abstained: " + percent_text(confidence) + " confidence, an answer needs " +
         percent_text(threshold);
}

void apply_threshold(verdict& answer, double threshold) {
  if (answer.confidence >= threshold) {
    answer.label = answer.candidates.front().label;
  } else {
    answer.evidence.push_back(low_confidence_text(answer.confidence, threshold));
  }
}

// The calibration of a network has one input: the lead of a label over its rival.
verdict network_verdict(const classifier_model& model, const flow_opening& opening,
                        std::size_t min_bytes) {
  verdict answer;
  std::size_t bytes = 0;
  for (const segment& each : model.network->segments_of(opening)) {
    ++answer.segments_used;
    answer.packets_used = std::max(answer.packets_used, each.packet);
    for (int last = -1; const int byte : opening.payload(each))
      bytes += std::exchange(last, byte) != byte ? 1U : 0U;
  }
  if (bytes < min_bytes) {
    answer.evidence = {bytes == 0 ? "abstained: no payload" : too_few_bytes_text(bytes, min_bytes)};
    return answer;
  }
  const std::vector<std::string>& labels = model.ensemble.labels;
  const std::vector<float> scores = model.network->scores(opening);
  std::vector<label_candidate> candidates;
  for (std::size_t label = 0; label < labels.size(); ++label)
    if (labels[label] != generic_text_label) candidates.push_back({label, {}});
  std::ranges::stable_sort(candidates, {}, [&](const auto& each) { return -scores[each.label]; });
  candidates.resize(std::min(candidates.size(), candidate_count));
  for (label_candidate& each : candidates)
    each.inputs[0] = scores[each.label] - scores[rival_of(scores, each.label)];
  for (const auto& [confidence, candidate] :
       rate_candidates(model.calibrator, candidates, opening.l4 == transport::none))
    answer.candidates.push_back({labels[candidate.label], confidence});
  if (const auto* variant = variant_of(answer.candidates.front().label, opening)) {
    answer.candidates.front().label = variant->name;
    answer.named_by = verdict::source::payload_and_port;
  }
  answer.confidence = answer.candidates.front().confidence;
  answer.evidence = {"the highest score of a neural network"};
  apply_threshold(answer, model.rule.threshold);
  return answer;
}

struct label_support {
  double total_confidence = 0;
  double best_confidence = 0;
  const verdict* best_verdict = nullptr;
};

verdict overall_of(const std::vector<verdict>& flow_verdicts, double threshold) {
  std::map<std::string, label_support> labels;
  double total = 0;
  verdict overall;
  for (const verdict& flow_verdict : flow_verdicts) {
    overall.segments_used += flow_verdict.segments_used;
    overall.packets_used = std::max(overall.packets_used, flow_verdict.packets_used);
    if (flow_verdict.candidates.empty()) continue;
    label_support& support = labels[flow_verdict.candidates.front().label];
    support.total_confidence += flow_verdict.confidence;
    total += flow_verdict.confidence;
    if (support.best_verdict == nullptr || flow_verdict.confidence > support.best_confidence) {
      support.best_confidence = flow_verdict.confidence;
      support.best_verdict = &flow_verdict;
    }
  }
  if (total <= 0) {
    const bool same_evidence = std::ranges::all_of(flow_verdicts, [&](const verdict& flow_verdict) {
      return flow_verdict.evidence == flow_verdicts.front().evidence;
    });
    if (same_evidence && !flow_verdicts.empty()) overall.evidence = flow_verdicts.front().evidence;
    if (overall.evidence.empty()) {
      overall.evidence.emplace_back("abstained: no flow has enough that training has seen");
    }
    return overall;
  }
  std::vector<std::pair<std::string, label_support>> ranked_labels(labels.begin(), labels.end());
  std::ranges::stable_sort(ranked_labels, [](const auto& a, const auto& b) {
    return a.second.total_confidence > b.second.total_confidence;
  });
  for (const auto& [label, support] : ranked_labels) {
    if (overall.candidates.size() == candidate_count) break;
    overall.candidates.push_back(
        {label, support.best_confidence * support.total_confidence / total});
  }
  overall.confidence = overall.candidates.front().confidence;
  overall.evidence = ranked_labels.front().second.best_verdict->evidence;
  if (!ranked_labels.front().second.best_verdict->label) overall.evidence.pop_back();
  overall.named_by = ranked_labels.front().second.best_verdict->named_by;
  apply_threshold(overall, threshold);
  return overall;
}

}  // namespace

verdict flow_classifier::classify(const flow_opening& opening) {
  auto answer = classify_trained(opening);
  if (auto taught = match_own_names(model_->own_names, opening, answer.label.value_or("")))
    return *std::move(taught);
  return answer;
}

verdict flow_classifier::classify_trained(const flow_opening& opening) {
  verdict answer;
  const bool is_log = opening.l4 == transport::none;
  if (!is_log && !has_ports(opening.l4)) {
    answer.evidence.push_back(
        concat({"abstained: the model knows no protocols over ", to_string(opening.l4)}));
    return answer;
  }
  const auto min_bytes = (is_log ? 2 : 1) * decision_rule::min_bytes;
  if (model_->network) return network_verdict(*model_, opening, min_bytes);
  const auto ports = uses_of(model_->ensemble.ports, opening);
  std::vector<rated_candidate> rated;
  for (scorer_.begin(opening);
       !model_->rule.is_final(answer.confidence, scorer_.informative_bytes()) &&
       scorer_.advance();) {
    if (scorer_.informative_bytes() < min_bytes) continue;
    rated = rate_candidates(model_->calibrator, scorer_.candidates(ports), is_log);
    answer.confidence = rated.front().first;
  }
  const auto segments = scorer_.segments_read();
  if (segments.empty()) {
    answer.evidence.emplace_back("abstained: no payload");
    return answer;
  }
  answer.segments_used = static_cast<std::uint32_t>(segments.size());
  for (const segment& segment : segments)
    answer.packets_used = std::max(answer.packets_used, segment.packet);
  if (const auto bytes = scorer_.informative_bytes(); bytes < min_bytes) {
    answer.evidence.push_back(too_few_bytes_text(bytes, min_bytes));
    return answer;
  }
  for (const auto& [confidence, candidate] : rated)
    if (answer.candidates.size() < candidate_count)
      answer.candidates.push_back({model_->ensemble.labels[candidate.label], confidence});
  explain(rated.front().second, opening, answer);
  apply_threshold(answer, model_->rule.threshold);
  return answer;
}

// Adds the evidence, and says if the name depends on the port.
void flow_classifier::explain(const label_candidate& best, const flow_opening& opening,
                              verdict& answer) const {
  const auto& ensemble = model_->ensemble;
  answer.evidence = evidence_for(ensemble, scorer_.features(), best.label);
  if (const auto* variant = variant_of(ensemble.labels[best.label], opening)) {
    answer.candidates.front().label = variant->name;
    answer.evidence.push_back(concat(
        {variant->format, " on port ", std::to_string(variant->port), " is ", variant->name}));
    answer.named_by = verdict::source::payload_and_port;
  } else if (best.port.captures > 0) {
    answer.evidence.push_back(concat({"port ", std::to_string(best.port.port),
                                      seen_in(ensemble, best.label, best.port.captures)}));
    auto without_port = best.inputs;
    std::fill_n(without_port.begin(), label_candidate::port_inputs, 0.0);
    if (model_->calibrator.confidence(without_port) < model_->rule.threshold)
      answer.named_by = verdict::source::payload_and_port;
  }
}

verdict classify_flow(const classifier_model& model, const flow_opening& opening) {
  return flow_classifier(model).classify(opening);
}

classification classify(const classifier_model& model, const traffic_group& group,
                        const work_context& work) {
  classification result;
  result.model = model.name;
  result.flows.resize(group.flows.size());
  flow_classifier classifier(model);
  for (std::size_t i = 0; i < group.flows.size(); ++i) {
    if (work.stop.stop_requested()) {
      result.cut_short = true;
      break;
    }
    const auto& flow = group.flows[i];
    result.flows[i] = flow.declared.name.empty() ? classifier.classify(opening_of(group, flow))
                                                 : header_verdict(flow.declared);
  }
  result.overall = overall_of(result.flows, model.rule.threshold);
  return result;
}

}  // namespace troupe::classifier
