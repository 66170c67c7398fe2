#pragma once

#include <span>
#include <vector>

namespace troupe::classifier {

/// A logistic regression that gives the probability that a candidate is the right label.
struct calibration {
  std::vector<double> weights;  // one for each input
  double bias = 0;

  [[nodiscard]] double confidence(std::span<const double> inputs) const;

  friend bool operator==(const calibration&, const calibration&) = default;
};

/// A candidate for a flow that the ensemble was not trained on.
struct calibration_example {
  std::vector<double> inputs;
  bool right = false;
  double weight = 1;
};

/// There must be examples, all with the same number of inputs.
[[nodiscard]] calibration learn_calibration(std::span<const calibration_example> examples);

}  // namespace troupe::classifier
