#include "actors/apps/discovery/pipeline/classifier/training.hpp"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include <numeric>

#include <troupe/rng.hpp>

namespace troupe::classifier {
namespace {

constexpr std::size_t max_labels = 255;
constexpr std::size_t max_flows = 8000;  // the ridge model solves a dense system of this size

// The traffic that the confidence is calibrated for, as weights beside a known flow with its ports.
// With less weight on hidden and misleading ports, a port alone would name a quarter of the foreign flows on it.
constexpr double foreign_weight = 0.25;
constexpr double view_weights[] = {1, 2, 2};  // by `port_view`

// The flows of one capture are alike, and so are the captures of a label that is left out.
void weigh_trials(trial_set& set) {
  std::map<std::string_view, std::map<std::string_view, double>>
      flow_counts;  // by label and capture
  for (const auto& flow : set.flows) ++flow_counts[format_label(flow.label)][flow.capture];
  for (auto& trial : set.trials) {
    const auto& flow = set.flows[trial.flow];
    const auto& captures = flow_counts.at(format_label(flow.label));
    trial.weight = view_weights[static_cast<std::size_t>(trial.ports)] *
                   std::pow(captures.at(flow.capture), -0.75);
    if (trial.foreign)
      trial.weight *= foreign_weight / std::sqrt(static_cast<double>(captures.size()));
  }
}

std::vector<trial::decision_point> decision_points_of(const labelled_flow& flow,
                                                      std::span<const port_use> ports,
                                                      opening_scorer& scorer,
                                                      const ensemble_model& ensemble) {
  std::vector<trial::decision_point> points;
  for (scorer.begin(flow.view()); scorer.advance();) {
    if (scorer.informative_bytes() < decision_rule::min_bytes) continue;
    points.push_back({scorer.segments_read().size(), scorer.informative_bytes(), {}});
    for (const auto& candidate : scorer.candidates(ports))
      points.back().candidates.push_back(
          {ensemble.labels[candidate.label], {candidate.inputs.begin(), candidate.inputs.end()}});
  }
  return points;
}

void run_fold(trial_set& set, std::size_t number, const ensemble_model& ensemble, rng& random) {
  const auto& fold = set.folds[number];
  opening_scorer scorer(ensemble);
  auto with_ports = fold.training;
  std::erase_if(with_ports, [&](auto index) {
    return index != fold.training[0] && set.flows[index].ports[0] == 0;
  });
  for (const auto index : fold.test) {
    const auto& flow = set.flows[index];
    const bool foreign = !std::ranges::binary_search(ensemble.labels, format_label(flow.label));
    const auto& other = set.flows[with_ports[random.below(with_ports.size())]];
    const auto add_trial = [&](port_view view, const flow_opening& with_its_ports) {
      set.trials.push_back({.flow = index,
                            .fold = number,
                            .ports = view,
                            .foreign = foreign,
                            .decision_points = decision_points_of(
                                flow, uses_of(ensemble.ports, with_its_ports), scorer, ensemble)});
    };
    add_trial(port_view::as_captured, flow.view());
    add_trial(port_view::hidden, {});
    if (foreign) add_trial(port_view::misleading, other.view());
  }
}

error check_flows(std::span<const labelled_flow> flows) {
  const std::size_t labels = labels_of(flows).size();
  if (labels < 2 || labels > max_labels) {
    return {errc::bad_input, "training needs flows of 2 to " + std::to_string(max_labels) +
                                 " labels, these have " + std::to_string(labels)};
  }
  if (flows.size() > max_flows) {
    return {errc::too_large, "training takes at most " + std::to_string(max_flows) +
                                 " flows, these are " + std::to_string(flows.size())};
  }
  std::set<std::string> captures;
  for (const labelled_flow& flow : flows) captures.insert(flow.capture);
  if (captures.size() < 2) {
    return {errc::bad_input, "training needs flows of at least 2 captures"};
  }
  return {};
}

}  // namespace

std::vector<opening_example> examples_of(std::span<const labelled_flow> flows,
                                         std::span<const std::uint32_t> training,
                                         std::span<const std::string> labels) {
  constexpr int max_flows_per_capture = 6;
  std::map<std::pair<std::string, std::string>, int> counts;
  std::vector<opening_example> examples;
  for (const auto index : training) {
    const auto& flow = flows[index];
    if (flow.opening.empty() || ++counts[{flow.capture, flow.label}] > max_flows_per_capture)
      continue;
    examples.push_back(
        {flow.view(),
         static_cast<std::size_t>(std::ranges::lower_bound(labels, format_label(flow.label)) -
                                  labels.begin())});
  }
  return examples;
}

ensemble_model train_ensemble(std::span<const labelled_flow> flows,
                              std::span<const flow_features> features,
                              std::span<const std::uint32_t> training) {
  std::set<std::string> names;
  for (const std::uint32_t flow : training) names.emplace(format_label(flows[flow].label));
  std::vector<std::string> labels(names.begin(), names.end());
  std::map<std::string, std::uint32_t> captures;
  std::vector<flow_origin> origins;
  std::vector<flow_features> chosen;
  for (const std::uint32_t flow : training) {
    const auto label =
        std::ranges::lower_bound(labels, format_label(flows[flow].label)) - labels.begin();
    const auto next_capture = static_cast<std::uint32_t>(captures.size());
    origins.push_back(
        {.label = static_cast<std::uint8_t>(label),
         .capture = captures.try_emplace(flows[flow].capture, next_capture).first->second,
         .l4 = flows[flow].l4,
         .port = std::ranges::min(flows[flow].ports)});
    chosen.push_back(features[flow]);
  }
  auto ensemble = learn_ensemble(std::move(labels), chosen, origins);
  ensemble.forest = learn_forest(examples_of(flows, training, ensemble.labels));
  return ensemble;
}

result<trial_set> run_trials(std::span<const labelled_flow> flows,
                             const training_options& options) {
  if (error error = check_flows(flows)) return error;
  trial_set set{
      .flows = flows, .folds = source_folds(flows, options.folds, options.seed), .trials = {}};
  set.source_fold_count = set.folds.size();
  std::ranges::move(left_out_label_folds(flows, options.left_out_groups, options.seed),
                    std::back_inserter(set.folds));
  const auto features = features_of(flows);
  rng random(options.seed);
  for (std::size_t number = 0; number < set.folds.size(); ++number) {
    const auto& fold = set.folds[number];
    if (!fold.test.empty() && !fold.training.empty())
      run_fold(set, number, train_ensemble(flows, features, fold.training), random);
    if (options.on_progress) options.on_progress(number + 1, set.folds.size());
  }
  weigh_trials(set);
  return set;
}

calibration calibrate(const trial_set& trials, std::span<const std::uint32_t> excluded_flows) {
  std::vector<calibration_example> examples;
  for (const auto& trial : trials.trials) {
    if (std::ranges::binary_search(excluded_flows, trial.flow)) continue;
    const auto label = format_label(trials.flows[trial.flow].label);
    for (const auto& point : trial.decision_points)
      for (const auto& candidate : point.candidates)
        examples.push_back({candidate.inputs, candidate.label == label,
                            trial.weight / static_cast<double>(trial.decision_points.size())});
  }
  if (examples.empty())
    return {std::vector<double>(label_candidate::input_count)};  // It never names a flow.
  return learn_calibration(examples);
}

classifier_model train_classifier(const trial_set& trials, const training_options& options) {
  std::vector<std::uint32_t> all(trials.flows.size());
  std::iota(all.begin(), all.end(), 0);
  return {.name = options.name,
          .ensemble = train_ensemble(trials.flows, features_of(trials.flows), all),
          .calibrator = calibrate(trials),
          .rule = {},
          .own_names = {}};
}

}  // namespace troupe::classifier
