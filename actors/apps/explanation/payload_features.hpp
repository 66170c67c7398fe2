#pragma once

#include "actors/apps/discovery/pipeline/classifier/features.hpp"
#include "actors/apps/discovery/pipeline/classifier/opening.hpp"
#include "actors/apps/explanation/decision.hpp"

namespace troupe::explanation {

/// The features that the classifier finds in an opening, and the bytes that each was made from.
class payload_features {
 public:
  /// The data of the opening must outlive it.
  explicit payload_features(const classifier::flow_opening& opening);
  payload_features(const payload_features&) = delete;
  payload_features& operator=(const payload_features&) = delete;

  [[nodiscard]] const classifier::feature_set& set() const { return set_; }
  [[nodiscard]] bool contains(classifier::feature_key key) const {
    return !origins_of(key).empty();
  }
  /// Returns for example "16 03 01 at offset 0 in message 1". The opening must contain the feature.
  [[nodiscard]] std::string describe(classifier::feature_key key) const;
  /// Adds a feature to the decision, and spreads its value evenly over the bytes of all its occurrences.
  void add_to(decision& out, classifier::feature_key key, double value,
              std::string_view member) const;

 private:
  [[nodiscard]] std::span<const classifier::feature_origin> origins_of(
      classifier::feature_key key) const;

  classifier::flow_opening opening_;
  std::vector<classifier::feature_origin> origins_;  // sorted by key
  classifier::feature_set set_{origins_};
};

}  // namespace troupe::explanation
