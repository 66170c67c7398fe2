#pragma once

#include <map>
#include <optional>

#include "actors/apps/discovery/pipeline/classifier/random_forest.hpp"
#include "actors/trees/tree.hpp"

namespace troupe::explanation {

/// TreeSHAP for the classifier's forest. Its file has no counts of training rows, so without an attribute
/// every leaf counts the same. It keeps the trees of each label that it was asked for, and is for one thread.
class forest_shap {
 public:
  /// The forest must outlive it.
  explicit forest_shap(const classifier::random_forest& forest) : forest_(forest) {}

  /// Returns the part of each attribute in the fraction of the trees that vote for the label, and then the
  /// expected fraction. A byte that is two attributes has its part in the first. Throws std::invalid_argument
  /// if the nodes form no trees, or too deep ones.
  [[nodiscard]] std::vector<double> contributions(const classifier::message_attributes& attributes,
                                                  std::size_t label);

 private:
  struct label_trees {
    std::vector<trees::tree> pruned;
    std::size_t depth = 0;
  };

  [[nodiscard]] label_trees trees_of(std::size_t label) const;

  const classifier::random_forest& forest_;
  std::map<std::size_t, label_trees> by_label_;
};

/// Returns the byte that an attribute is made from, or `nullopt` if it describes the whole message.
[[nodiscard]] std::optional<std::size_t> byte_of_attribute(std::size_t attribute);
[[nodiscard]] std::string attribute_text(std::size_t attribute, int value);

}  // namespace troupe::explanation
