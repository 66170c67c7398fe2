#pragma once

#include <string_view>

#include <troupe/result.hpp>

#include "actors/trees/leaf_table.hpp"

namespace troupe::trees {

inline constexpr std::size_t max_model_bytes = std::size_t{128} << 20U;

enum class tree_choice : std::uint8_t { all, up_to_best_iteration };

/// Boosted trees or a random forest. It does not change, so threads can share it. A row has one
/// number for each feature, NaN if it is missing; `out` has one for each output.
class ensemble {
 public:
  /// Reads LightGBM's text format, or XGBoost's JSON or UBJSON. The error names the tree and its defect.
  [[nodiscard]] static result<ensemble> read(std::string_view text,
                                             tree_choice choice = tree_choice::all);

  void raw_scores(std::span<const double> row, std::span<double> out) const;
  /// Probabilities for a classifier, and values for a regression.
  void predict(std::span<const double> row, std::span<double> out) const;

  [[nodiscard]] const model_content& content() const { return content_; }
  [[nodiscard]] std::size_t outputs() const { return content_.base_scores.size(); }
  [[nodiscard]] std::size_t depth() const { return depth_; }
  [[nodiscard]] std::size_t memory_bytes() const;

 private:
  explicit ensemble(model_content content);

  template <class Sum>
  void add_trees(std::span<const double> row, std::span<double> out) const;

  model_content content_;
  std::size_t depth_ = 0;
  std::optional<leaf_table> table_;
};

}  // namespace troupe::trees
