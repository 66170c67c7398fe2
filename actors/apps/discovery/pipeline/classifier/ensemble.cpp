#include "actors/apps/discovery/pipeline/classifier/ensemble.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

namespace troupe::classifier {

ensemble_model learn_ensemble(std::vector<std::string> labels,
                              std::span<const flow_features> features,
                              std::span<const flow_origin> flows) {
  std::vector<std::set<std::uint32_t>> captures(labels.size());
  for (const auto& flow : flows) captures[flow.label].insert(flow.capture);
  // What only one of many captures of a label has is noise, and would make up most of the model.
  constexpr std::size_t many_captures = 5;
  learnt_vocabulary learnt =
      learn_vocabulary(features, [&](std::span<const std::uint32_t> indices) {
        const auto& first = flows[indices.front()];
        return captures[first.label].size() < many_captures ||
               std::ranges::any_of(
                   indices, [&](auto index) { return flows[index].capture != first.capture; });
      });
  ensemble_model ensemble;
  ensemble.votes = learn_votes(learnt.patterns, flows, labels.size());
  ensemble.ridge = learn_ridge(learnt.patterns, features, flows, labels.size());
  ensemble.ports = learn_ports(flows);
  ensemble.transports.resize(labels.size());
  for (const auto& flow : flows)
    ensemble.transports[flow.label] |=
        static_cast<std::uint16_t>(1U << static_cast<unsigned>(flow.l4));
  std::vector<label_votes> totals(labels.size());
  for (pattern_id pattern = 0; pattern < learnt.patterns.size(); ++pattern)
    ensemble.votes.add(pattern, learnt.patterns[pattern].feature_count, totals);
  for (const auto& total : totals) ensemble.expected_votes.push_back(total.expected);
  ensemble.vocab = std::move(learnt.vocab);
  ensemble.labels = std::move(labels);
  return ensemble;
}

flow_scorer::flow_scorer(const ensemble_model& ensemble)
    : ensemble_(&ensemble), pattern_counts_(ensemble.ridge.scales().size()) {
  const std::size_t label_count = ensemble.labels.size();
  for (auto& sums : ridge_sums_) sums.resize(label_count);
  scores_.votes.resize(label_count);
  scores_.ridge.resize(label_count);
}

void flow_scorer::restart() {
  added_counts_.fill(0);
  for (auto& sums : ridge_sums_) std::ranges::fill(sums, 0.0F);
  std::ranges::fill(scores_.votes, label_votes{});
}

void flow_scorer::add(const feature_set& features) {
  for (std::size_t group = 0; group < feature_group_count; ++group) {
    const auto keys = features.keys(static_cast<feature_group>(group));
    add_group(keys.subspan(added_counts_[group]), group);
    added_counts_[group] = keys.size();
  }
}

void flow_scorer::add_group(std::span<const feature_key> new_keys, std::size_t group) {
  touched_patterns_.clear();
  for (const feature_key key : new_keys) {
    const pattern_id pattern = ensemble_->vocab.find(key);
    if (pattern == no_pattern) continue;
    if (pattern_counts_[pattern]++ == 0) touched_patterns_.push_back(pattern);
  }
  for (const pattern_id pattern : touched_patterns_) {
    const std::uint32_t count = std::exchange(pattern_counts_[pattern], std::uint16_t{0});
    ensemble_->votes.add(pattern, count, scores_.votes);
    ensemble_->ridge.add(pattern, count, ridge_sums_[group]);
  }
}

const ensemble_scores& flow_scorer::scores() {
  std::ranges::fill(scores_.ridge, 0.0F);
  for (std::size_t group = 0; group < feature_group_count; ++group) {
    if (added_counts_[group] == 0) continue;
    const float unit = 1 / std::sqrt(static_cast<float>(added_counts_[group]));
    for (std::size_t i = 0; i < scores_.ridge.size(); ++i)
      scores_.ridge[i] += unit * ridge_sums_[group][i];
  }
  return scores_;
}

}  // namespace troupe::classifier
