#include "actors/discovery/pipeline/classifier_members/members.hpp"

#include <algorithm>
#include <cmath>
#include <map>

namespace troupe::classifier {
namespace {

std::size_t index_of(std::span<const std::string> labels, std::string_view label) {
  return static_cast<std::size_t>(std::ranges::lower_bound(labels, format_label(label)) -
                                  labels.begin());
}

// Some captures have a hundred flows that are nearly equal, so only a few of each are taken.
std::vector<member_example> examples_of(const trial_set& set, const fold& fold,
                                        std::span<const std::string> labels) {
  constexpr int max_flows_per_capture = 6;
  std::map<std::pair<std::string, std::string>, int> counts;
  std::vector<member_example> examples;
  for (const auto index : fold.training) {
    const auto& flow = set.flows[index];
    if (!flow.opening.empty() && ++counts[{flow.capture, flow.label}] <= max_flows_per_capture)
      examples.push_back({flow.view(), index_of(labels, flow.label)});
  }
  return examples;
}

// Returns the member's best label at the last decision point.
std::string_view extend_trial(trial& trial, const labelled_flow& flow, const member_model& model,
                              std::span<const std::string> labels) {
  std::string_view best;
  for (auto& point : trial.decision_points) {
    auto opening = flow.view();
    opening.segments = opening.segments.first(point.segments);
    const auto probabilities = model(opening);
    best = labels[static_cast<std::size_t>(std::ranges::max_element(probabilities) -
                                           probabilities.begin())];
    for (auto& candidate : point.candidates) {
      const double probability = probabilities[index_of(labels, candidate.label)];
      candidate.inputs.insert(candidate.inputs.end(), {probability, std::log(probability + 0.01)});
    }
  }
  return best;
}

}  // namespace

void apply_softmax(std::span<float> values) {
  const float top = std::ranges::max(values);
  float sum = 0;
  // Much smaller numbers would become subnormal, which is slow.
  for (auto& value : values) sum += value = std::exp(std::max(value - top, -20.0F));
  for (auto& value : values) value /= sum;
}

double add_member(trial_set& set, member_trainer train, const training_options& options) {
  const auto labels = labels_of(set.flows);
  rng random(options.seed);
  double known = 0;
  double right = 0;
  for (std::size_t number = 0; number < set.folds.size(); ++number) {
    const auto examples = examples_of(set, set.folds[number], labels);
    member_model model = [&](const flow_opening&) { return std::vector<float>(labels.size()); };
    if (!examples.empty()) model = train(examples, labels.size(), random);
    for (auto& trial : set.trials) {
      if (trial.fold != number) continue;
      const auto best = extend_trial(trial, set.flows[trial.flow], model, labels);
      if (!trial.foreign) ++known;
      if (!trial.foreign && best == format_label(set.flows[trial.flow].label)) ++right;
    }
    if (options.on_progress) options.on_progress(number + 1, set.folds.size());
  }
  return right / std::max(known, 1.0);
}

}  // namespace troupe::classifier
