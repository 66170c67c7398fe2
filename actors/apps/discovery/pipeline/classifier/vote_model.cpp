#include "actors/apps/discovery/pipeline/classifier/vote_model.hpp"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

namespace troupe::classifier {
namespace {

// Terms of the formula in docs/design/classifier.md, "Recipe". The first one lowers the votes for labels
// with few captures, the second one lowers the votes of rare features.
constexpr double capture_prior = 0.5;
constexpr double rate_prior = 0.09;

std::vector<std::uint32_t> captures_by_label(std::span<const flow_origin> flows,
                                             std::size_t label_count) {
  std::set<std::pair<std::uint8_t, std::uint32_t>> seen;
  for (const flow_origin& flow : flows) seen.emplace(flow.label, flow.capture);
  std::vector<std::uint32_t> captures(label_count, 0);
  for (const auto& [label, capture] : seen) ++captures[label];
  return captures;
}

}  // namespace

vote_model::vote_model(std::vector<std::uint32_t> captures_of_label,
                       std::vector<std::uint32_t> offsets, std::vector<sighting> sightings)
    : captures_of_label_(std::move(captures_of_label)),
      offsets_(std::move(offsets)),
      sightings_(std::move(sightings)),
      weights_(sightings_.size()) {
  std::vector<double> rates;
  for (std::size_t pattern = 0; pattern + 1 < offsets_.size(); ++pattern) {
    rates.clear();
    double sum = rate_prior;
    for (std::uint32_t i = offsets_[pattern]; i < offsets_[pattern + 1]; ++i) {
      const auto& [label, captures] = sightings_[i];
      rates.push_back(captures / (captures_of_label_[label] + capture_prior));
      sum += rates.back();
    }
    for (std::size_t i = 0; i < rates.size(); ++i) {
      const double ratio = rates[i] / sum;
      const bool recurs = sightings_[offsets_[pattern] + i].captures > 1;
      weights_[offsets_[pattern] + i] = {
          static_cast<float>(ratio * ratio), static_cast<float>(rates[i] * ratio),
          recurs ? static_cast<float>(rates[i] * rates[i] * std::sqrt(ratio)) : 0};
    }
  }
}

label_votes vote_model::vote(pattern_id pattern, std::size_t label) const noexcept {
  for (std::uint32_t i = offsets_[pattern]; i < offsets_[pattern + 1]; ++i) {
    if (sightings_[i].label == label) return weights_[i];
  }
  return {};
}

std::uint32_t vote_model::all_captures(pattern_id pattern) const noexcept {
  std::uint32_t sum = 0;
  for (std::uint32_t i = offsets_[pattern]; i < offsets_[pattern + 1]; ++i)
    sum += sightings_[i].captures;
  return sum;
}

std::uint32_t vote_model::captures(pattern_id pattern, std::size_t label) const noexcept {
  for (std::uint32_t i = offsets_[pattern]; i < offsets_[pattern + 1]; ++i) {
    if (sightings_[i].label == label) return sightings_[i].captures;
  }
  return 0;
}

vote_model learn_votes(std::span<const learnt_pattern> patterns, std::span<const flow_origin> flows,
                       std::size_t label_count) {
  std::vector<std::uint32_t> offsets{0};
  std::vector<vote_model::sighting> sightings;
  for (const learnt_pattern& pattern : patterns) {
    std::set<std::pair<std::uint8_t, std::uint32_t>> seen;
    for (const std::uint32_t flow : pattern.flows) {
      seen.emplace(flows[flow].label, flows[flow].capture);
    }
    for (const auto& [label, capture] : seen) {
      if (sightings.size() == offsets.back() || sightings.back().label != label) {
        sightings.push_back({label, 0});
      }
      std::uint8_t& captures = sightings.back().captures;
      captures = static_cast<std::uint8_t>(std::min(captures + 1, 255));
    }
    offsets.push_back(static_cast<std::uint32_t>(sightings.size()));
  }
  return {captures_by_label(flows, label_count), std::move(offsets), std::move(sightings)};
}

}  // namespace troupe::classifier
