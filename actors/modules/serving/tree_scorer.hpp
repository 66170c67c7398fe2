#pragma once

#include <troupe/payload.hpp>
#include <troupe/trees.hpp>

#include <functional>
#include <map>

namespace troupe::serving {

/// Answers the requests to a served model of LightGBM or XGBoost: rows in JSON, or one tensor.
/// docs/guides/serving.md has their forms. Thread-safe.
class tree_scorer {
 public:
  static constexpr std::size_t max_numbers = std::size_t{1} << 22U;  // of one response

  explicit tree_scorer(tree_model model);

  /// It asks `is_abandoned` before each row, and then ends with `cancelled`.
  [[nodiscard]] result<payload> score(const payload& request,
                                      const std::function<bool()>& is_abandoned) const;
  /// Returns `bad_input` unless the other model can answer the same requests in the same form.
  [[nodiscard]] error check_successor(const tree_model& other) const;
  [[nodiscard]] const tree_model& model() const noexcept { return model_; }

 private:
  tree_model model_;
  std::map<std::string, std::size_t> features_by_name_;
};

}  // namespace troupe::serving
