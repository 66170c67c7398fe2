#pragma once

#include <optional>
#include <span>

#include "actors/apps/discovery/pipeline/questions/readings.hpp"

namespace troupe::questions {

struct linear_fit {
  double factor = 1;
  double bias = 0;
  double error = 0;             // root mean square, in the unit of the readings
  double log_bayes_factor = 0;  // in favour of this relation, against readings that are unrelated
};

/// Explains readings as factor * number + bias.
///
/// A round factor without a bias is much likelier than any other, and it also explains the level of the
/// readings. So a few readings can prove it. Unrelated readings are taken as noise or as a random walk,
/// whichever fits better, since any two slow quantities correlate. Free parameters cost their Occam
/// factor (D. MacKay, "Information Theory, Inference, and Learning Algorithms", chapter 28).
class linear_fitter {
 public:
  /// The readings must outlive the fitter.
  explicit linear_fitter(const readings& measured);

  /// Takes one number for each reading. Returns `nullopt` if no relation explains half of their variance.
  [[nodiscard]] std::optional<linear_fit> operator()(std::span<const double> numbers) const;

 private:
  [[nodiscard]] double deviation_of(double squares, int free_parameters) const;

  const readings& measured_;
  double count_;
  double mean_ = 0;
  double squares_ = 0;  // around the mean
  double log_unrelated_ = 0;
};

}  // namespace troupe::questions
