#include "actors/apps/discovery/pipeline/questions/chance_meter.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace troupe::questions {
namespace {

/// Moves numbers to the mean 0 and the length 1. Equal numbers become 0.
class unit_scale {
 public:
  explicit unit_scale(std::span<const double> numbers)
      : mean_(std::accumulate(numbers.begin(), numbers.end(), 0.0) /
              static_cast<double>(numbers.size())) {
    double squares = 0;
    for (const double number : numbers) squares += (number - mean_) * (number - mean_);
    if (squares > 0 && std::isfinite(squares)) factor_ = 1 / std::sqrt(squares);
  }

  float operator()(double number) const {
    return factor_ > 0 ? static_cast<float>((number - mean_) * factor_) : 0;
  }

 private:
  double mean_;
  double factor_ = 0;
};

}  // namespace

chance_meter::chance_meter(std::vector<readings> unrelated, std::vector<double> scores)
    : unrelated_(std::move(unrelated)),
      columns_(unrelated_.front().values.size()),
      scores_(std::move(scores)),
      matches_(scores_.size()),
      unreached_(trials, scores_.size()) {
  // A trial that is nearly as good counts, since its shape is only similar to that of the readings.
  constexpr double tolerance = 1;
  for (std::size_t i = 0; i < scores_.size(); ++i)
    scores_[i] = std::min(scores_[i] - tolerance, scores_[i > 0 ? i - 1 : 0]);
  for (std::size_t trial = 0; trial < trials; ++trial) {
    const readings& measured = unrelated_.at(trial);
    fitters_.emplace_back(measured);
    const unit_scale scale(measured.values);
    for (std::size_t i = 0; i < columns_.size(); ++i)
      columns_[i][trial] = scale(measured.values[i]);
  }
}

std::size_t chance_meter::open_scores(std::size_t trial) const {
  return std::min(unreached_[trial], scores_.size());
}

void chance_meter::begin_candidate(double log_weight) {
  constexpr double rounding = 1e-4;  // of sums of floats
  constexpr double unreachable = 2;
  log_weight_ = log_weight;
  for (std::size_t trial = 0; trial < trials; ++trial) {
    const std::size_t open = open_scores(trial);
    const double fraction =
        open == 0 ? unreachable : fitters_[trial].min_explained(scores_[open - 1] - log_weight);
    min_explained_[trial] = static_cast<float>(std::min(fraction, unreachable) - rounding);
  }
}

double chance_meter::offer(std::span<const double> numbers) {
  // The correlations with all trials cost about as much as a few fits, and rule out nearly all of them.
  const unit_scale scale(numbers);
  trial_values margins{};
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    const float number = scale(numbers[i]);
    const trial_values& column = columns_[i];
    for (std::size_t trial = 0; trial < trials; ++trial) margins[trial] += number * column[trial];
  }
  for (std::size_t trial = 0; trial < trials; ++trial)
    margins[trial] = margins[trial] * margins[trial] - min_explained_[trial];
  const float best = std::ranges::max(margins);
  for (std::size_t trial = 0; trial < trials && best >= 0; ++trial)
    if (margins[trial] >= 0) fit(trial, numbers);
  return static_cast<double>(best);
}

void chance_meter::fit(std::size_t trial, std::span<const double> numbers) {
  std::size_t open = open_scores(trial);
  if (open == 0) return;
  const auto found = fitters_[trial](numbers, scores_[open - 1] - log_weight_);
  if (!found) return;
  while (open > 0 && found->log_bayes_factor + log_weight_ >= scores_[open - 1]) ++matches_[--open];
  unreached_[trial] = open;
  while (scores_.size() > 1 && matches_.back() > max_matches) {
    scores_.pop_back();
    matches_.pop_back();
  }
}

std::vector<std::size_t> chance_meter::matches() const { return matches_; }

}  // namespace troupe::questions
