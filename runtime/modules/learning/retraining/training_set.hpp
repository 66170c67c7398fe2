#pragma once

#include <troupe/retraining.hpp>

#include <set>

// What a candidate learns from and what it is tested on. No result depends on the order of the input.

namespace troupe::retraining {

/// Hashes of examples with their labels.
using example_ids = std::set<std::string>;

struct judged_example {
  std::string id;
  labelled_example content;
  std::vector<std::string> ties = {};  // Examples that share one, or their bytes, are one group.
};

struct training_set {
  std::vector<labelled_example> examples = {};  // the taught ones first
  std::vector<double> weights = {};             // Those of each group add up to 1.
  example_ids taught = {};

  [[nodiscard]] model_trainer::examples taught_examples() const {
    return std::span(examples).first(taught.size());
  }
};

/// Sums of scores over the held-out groups.
struct comparison {
  double groups = 0;
  double reference = 0;
  double candidate = 0;
  double lost =
      0;  // the fraction of the reference's score, on all examples, that the candidate lacks
};

/// The label that more than half of those who gave one agree on, or an empty text.
[[nodiscard]] std::string agreed_label(std::vector<std::string> labels);

/// Holds out a third of the groups of each label, and one of two. A group with an example that the active
/// version has `seen` is taught again, so neither version knows what is held out.
[[nodiscard]] training_set split_examples(std::vector<judged_example> examples,
                                          const example_ids& seen);

/// Takes a score for each example of the set.
[[nodiscard]] comparison compare(const training_set& data, std::span<const double> reference,
                                 std::span<const double> candidate);

}  // namespace troupe::retraining
