#pragma once

#include <array>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/questions/linear_fit.hpp"

namespace troupe::questions {

/// Counts how many unrelated readings match some bytes as well as the real ones do. A trial is one set of
/// unrelated readings. The caller goes through all that was searched once more, and calls `begin_candidate` for each
/// way to read bytes, and `offer` for each shift of the clock. All trials share this one pass.
class chance_meter {
 public:
  static constexpr std::size_t trials = 128;
  /// With more trials that match, the chance is above 5 %.
  static constexpr std::size_t max_matches = 5;

  /// Takes `trials` sets of readings, and the scores of the real matches, the best first. A score is the
  /// logarithm of a Bayes factor times a prior weight.
  chance_meter(std::vector<readings> unrelated, std::vector<double> scores);
  chance_meter(const chance_meter&) = delete;
  chance_meter& operator=(const chance_meter&) = delete;
  chance_meter(chance_meter&&) = delete;
  chance_meter& operator=(chance_meter&&) = delete;
  ~chance_meter() = default;

  void begin_candidate(double log_weight);

  /// Takes one number for each reading. Returns by what fraction of its variance the nearest trial fits better
  /// than it must at least; below 0 none comes into question.
  double offer(std::span<const double> numbers);

  /// Returns for each score how many trials have reached it. Behind the first score, the list ends before one
  /// that more than `max_matches` have reached, since counting stops there.
  [[nodiscard]] std::vector<std::size_t> matches() const;

 private:
  using trial_values = std::array<float, trials>;

  [[nodiscard]] std::size_t open_scores(std::size_t trial) const;
  void fit(std::size_t trial, std::span<const double> numbers);

  std::vector<readings> unrelated_;
  std::vector<linear_fitter> fitters_;  // They refer to `unrelated_`.
  std::vector<trial_values> columns_;   // by reading; each trial has the mean 0 and the length 1
  std::vector<double> scores_;          // descending
  std::vector<std::size_t> matches_;    // by score
  std::vector<std::size_t> unreached_;  // by trial: how many of the first scores are above its best
  trial_values min_explained_{};        // of the variance, for the current candidate
  double log_weight_ = 0;
};

}  // namespace troupe::questions
