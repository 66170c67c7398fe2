#include "actors/apps/discovery/pipeline/classifier_members/members.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"

namespace troupe::classifier {
namespace {

std::size_t index_of(std::span<const std::string> labels, std::string_view label) {
  return static_cast<std::size_t>(std::ranges::lower_bound(labels, format_label(label)) -
                                  labels.begin());
}

// Returns the member's best label at the last decision point.
std::string_view extend_trial(trial& trial, const labelled_flow& flow, const member_model& model,
                              std::span<const std::string> labels) {
  std::string_view best;
  for (auto& point : trial.decision_points) {
    auto opening = flow.view();
    opening.segments = opening.segments.first(point.segments);
    auto probabilities = model ? model->scores(opening) : std::vector<float>(labels.size());
    apply_softmax(probabilities);
    best = labels[static_cast<std::size_t>(std::ranges::max_element(probabilities) -
                                           probabilities.begin())];
    for (auto& candidate : point.candidates) {
      const double probability = probabilities[index_of(labels, candidate.label)];
      candidate.inputs.insert(candidate.inputs.end(), {probability, std::log(probability + 0.01)});
    }
  }
  return best;
}

// Adds the two best labels of each test flow.
void add_leads(std::vector<calibration_example>& leads, const flow_network& net,
               std::span<const opening_example> tests) {
  for (const opening_example& test : tests) {
    const std::vector<float> scores = net.scores(test.opening);
    const auto best = static_cast<std::size_t>(std::ranges::max_element(scores) - scores.begin());
    const std::size_t rival = rival_of(scores, best);
    leads.push_back({{scores[best] - scores[rival]}, best == test.label});
    leads.push_back({{scores[rival] - scores[best]}, rival == test.label});
  }
}

}  // namespace

result<classifier_model> train_alone(std::span<const labelled_flow> flows, member_trainer train,
                                     const training_options& options) {
  classifier_model model;
  model.name = options.name;
  const auto& labels = model.ensemble.labels = labels_of(flows);
  if (labels.size() < 2 || labels.size() > 255)
    return error{errc::bad_input, "training needs flows of 2 to 255 labels"};
  std::vector<fold> folds = source_folds(flows, 2, options.seed);
  folds.push_back(left_out_label_folds(flows, options.left_out_groups, options.seed).front());
  rng random(options.seed);
  std::vector<calibration_example> leads;
  for (std::size_t done = 0; const fold& each : folds) {
    if (const auto examples = examples_of(flows, each.training, labels); !examples.empty())
      add_leads(leads, *train(examples, labels.size(), random),
                examples_of(flows, each.test, labels));
    if (options.on_progress) options.on_progress(++done, folds.size());
  }
  if (leads.empty()) return error{errc::bad_input, "training needs payload of at least 2 captures"};
  model.calibrator = learn_calibration(leads);
  std::vector<std::uint32_t> all(flows.size());
  std::iota(all.begin(), all.end(), 0);
  model.network = train(examples_of(flows, all, labels), labels.size(), random);
  return model;
}

void remove_forest(trial_set& set) {
  for (auto& trial : set.trials)
    for (auto& point : trial.decision_points)
      for (auto& candidate : point.candidates)
        candidate.inputs.resize(label_candidate::input_count - label_candidate::forest_inputs);
}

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
    const auto examples = examples_of(set.flows, set.folds[number].training, labels);
    member_model model;
    if (!examples.empty()) model = train(examples, labels.size(), random);
    for (auto& trial : set.trials) {
      if (trial.fold != number) continue;
      const auto best = extend_trial(trial, set.flows[trial.flow], model, labels);
      if (trial.foreign) continue;
      ++known;
      right += static_cast<double>(best == format_label(set.flows[trial.flow].label));
    }
    if (options.on_progress) options.on_progress(number + 1, set.folds.size());
  }
  return right / std::max(known, 1.0);
}

}  // namespace troupe::classifier
