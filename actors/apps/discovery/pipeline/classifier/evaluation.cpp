#include "actors/apps/discovery/pipeline/classifier/evaluation.hpp"

#include <algorithm>
#include <cmath>
#include <map>

namespace troupe::classifier {
namespace {

struct answer_counts {
  double flows = 0;
  double right = 0;
  double wrong = 0;
  double confidence = 0;

  void add(const verdict::candidate& answer, std::string_view truth) {
    ++flows;
    if (answer.label.empty()) return;
    ++(answer.label == truth ? right : wrong);
    confidence += answer.confidence;
  }
};

double fraction(double part, double whole) { return whole > 0 ? part / whole : 0; }

}  // namespace

evaluation::evaluation(const trial_set& trials) : set_(trials) {
  for (const auto& fold : trials.folds) calibrations_.push_back(calibrate(trials, fold.test));
}

verdict::candidate evaluation::decide(const trial& trial, const decision_rule& rule) const {
  verdict::candidate best;
  for (const auto& point : trial.decision_points) {
    best = {};
    double total = 0;
    for (const auto& candidate : point.candidates) {
      const auto confidence = calibrations_[trial.fold].confidence(candidate.inputs);
      total += confidence;
      if (confidence > best.confidence) best = {candidate.label, confidence};
    }
    best.confidence /= std::max(total, 1.0);
    if (rule.is_final(best.confidence, point.informative_bytes)) break;
  }
  if (best.confidence < rule.threshold) return {};
  const auto* variant = variant_of(best.label, set_.flows[trial.flow].view());
  if (variant != nullptr && trial.ports == port_view::as_captured) best.label = variant->name;
  return best;
}

score_card evaluation::score(const trial_filter& filter, const decision_rule& rule) const {
  answer_counts all;
  answer_counts sure;
  std::array<answer_counts, 10> bins;
  std::map<std::pair<std::string, std::string>, answer_counts> captures;
  for (const auto& trial : set_.trials) {
    const bool is_selected =
        trial.foreign == filter.foreign.value_or(trial.foreign) && trial.ports == filter.ports &&
        (trial.fold >= set_.source_fold_count) == filter.labels_left_out &&
        (filter.fold_name.empty() || filter.fold_name == set_.folds[trial.fold].name);
    if (!is_selected) continue;
    const auto& flow = set_.flows[trial.flow];
    const auto truth =
        trial.ports == port_view::as_captured ? flow.label : format_label(flow.label);
    const auto answer = decide(trial, rule);
    all.add(answer, truth);
    captures[{flow.capture, flow.label}].add(answer, truth);
    bins[static_cast<std::size_t>(std::min(answer.confidence * 10, 9.0))].add(answer, truth);
    if (answer.confidence >= 0.895) sure.add(answer, truth);
  }
  score_card card{.flows = static_cast<std::size_t>(all.flows),
                  .right = fraction(all.right, all.flows),
                  .wrong = fraction(all.wrong, all.flows),
                  .right_if_sure = fraction(sure.right, sure.flows)};
  for (const auto& [capture, counts] : captures) {
    card.right_by_capture += counts.right / counts.flows / static_cast<double>(captures.size());
    card.wrong_by_capture += counts.wrong / counts.flows / static_cast<double>(captures.size());
  }
  for (const auto& bin : bins)
    card.calibration_error += fraction(std::abs(bin.confidence - bin.right), all.right + all.wrong);
  return card;
}

}  // namespace troupe::classifier
