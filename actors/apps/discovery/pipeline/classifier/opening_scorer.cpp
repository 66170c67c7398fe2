#include "actors/apps/discovery/pipeline/classifier/opening_scorer.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

#include "actors/apps/discovery/pipeline/classifier/generic_text.hpp"

namespace troupe::classifier {

namespace {

std::size_t count_informative(std::span<const std::uint8_t> bytes) {
  std::size_t count = 0;
  for (std::size_t i = 0; i < bytes.size(); ++i)
    if (i == 0 || bytes[i] != bytes[i - 1]) ++count;
  return count;
}

// Returns the three labels with the highest scores, best first.
template <class Score>
std::vector<std::size_t> top_labels(std::size_t label_count, Score score_of) {
  std::vector<std::size_t> labels(label_count);
  std::iota(labels.begin(), labels.end(), 0);
  const auto end = labels.begin() + std::min<std::ptrdiff_t>(3, std::ssize(labels));
  std::ranges::partial_sort(labels, end, std::ranges::greater{}, score_of);
  labels.erase(end, labels.end());
  return labels;
}

std::vector<label_candidate> list_candidates(const ensemble_model& ensemble,
                                             std::vector<std::size_t> labels,
                                             std::span<const port_use> ports) {
  for (const auto& use : ports) labels.push_back(use.label);
  std::vector<label_candidate> found;
  for (const auto label : labels) {
    const bool is_generic =
        ensemble.labels[label] == generic_text_label && ensemble.labels.size() > 1;
    if (is_generic || std::ranges::count(found, label, &label_candidate::label) > 0) continue;
    const auto use = std::ranges::find(ports, label, &port_use::label);
    found.push_back({label, use == ports.end() ? port_use{} : *use});
  }
  return found;
}

std::size_t strongest_rival(std::span<const std::size_t> ranking, std::size_t label) {
  return ranking[ranking[0] == label && ranking.size() > 1 ? 1 : 0];
}

}  // namespace

void opening_scorer::begin(const flow_opening& opening) {
  opening_ = opening;
  segments_ = used_segments(opening.segments);
  read_count_ = 0;
  informative_bytes_ = 0;
  scores_ = nullptr;
  features_.restart();
  scorer_.restart();
}

bool opening_scorer::advance() {
  if (read_count_ == segments_.size()) return false;
  bool has_new_direction = false;  // The forest reads only the first message of each.
  do {
    const segment& next = segments_[read_count_++];
    features_.add_message(opening_.payload(next), next.wire_size);
    informative_bytes_ += count_informative(opening_.payload(next));
    has_new_direction |= std::ranges::count(segments_read(), next.dir, &segment::dir) == 1;
  } while (!is_decision_point(read_count_, segments_.size()));
  if (has_new_direction)
    ensemble_->forest.vote({opening_.l4, segments_read(), opening_.bytes}, tree_votes_);
  scorer_.add(features_);
  scores_ = &scorer_.scores();
  return true;
}

std::vector<label_candidate> opening_scorer::candidates(std::span<const port_use> ports) const {
  const auto& votes = scores_->votes;
  const auto& ridge = scores_->ridge;
  const auto by_ridge = top_labels(ridge.size(), [&](std::size_t label) { return ridge[label]; });
  const auto by_votes =
      top_labels(ridge.size(), [&](std::size_t label) { return votes[label].distinctive; });
  auto labels = by_ridge;
  labels.push_back(by_votes[0]);
  auto found = list_candidates(*ensemble_, std::move(labels), ports);
  double port_captures = 0.5;
  for (const auto& use : ports) port_captures += use.captures;
  constexpr double prior = 0.1;  // keeps logarithms and ratios finite
  double all_votes = prior;
  for (const auto& vote : votes) all_votes += vote.exclusive;
  for (auto& [label, port, inputs] : found) {
    const double captures = ensemble_->votes.captures_of_label()[label];
    const double expected = ensemble_->expected_votes[label] + 1;
    const bool fits_transport =
        opening_.l4 == transport::none ||
        (ensemble_->transports[label] & (1U << static_cast<unsigned>(opening_.l4))) != 0;
    inputs = {port.captures / port_captures,
              port.captures / (captures + 0.5),
              ridge[label],
              ridge[strongest_rival(by_ridge, label)],
              votes[label].exclusive / all_votes,
              std::log(votes[label].exclusive + prior),
              std::log(votes[label].distinctive + prior),
              std::log(votes[strongest_rival(by_votes, label)].distinctive + prior),
              votes[label].expected / expected,
              std::log(expected),
              std::log(captures + prior),
              std::log(static_cast<double>(read_count_)),
              fits_transport ? 1.0 : 0.0,
              begins_with_text(opening_.payload(segments_[0])) ? 1.0 : 0.0,
              tree_votes_[label],
              std::log(tree_votes_[label] + 0.01)};
  }
  return found;
}

}  // namespace troupe::classifier
