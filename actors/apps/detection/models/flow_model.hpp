#pragma once

#include "actors/apps/detection/base/engine.hpp"
#include "actors/trees/ensemble.hpp"

namespace troupe::detection {

/// The probability from which a model suspects a flow.
inline constexpr float model_threshold = 0.9F;

/// The model `ddos` or `malware`: trees whose features are bound to those of flows by their names. It
/// does not change, so threads can share it.
class flow_model {
 public:
  /// `text` is a binary classifier of LightGBM or XGBoost. One with other features is an error.
  [[nodiscard]] static result<flow_model> read(std::string_view name, std::string_view text);
  [[nodiscard]] static result<flow_model> load(std::string_view name, const std::string& path);

  /// Returns `nullopt` if most of the features that the trees test are missing.
  [[nodiscard]] std::optional<float> probability(const feature_row& row) const;
  [[nodiscard]] findings evaluate(const flow_batch& batch) const;
  [[nodiscard]] model_explanation explain(const feature_row& row) const;
  /// Where its scores may differ from those of the library that trained it.
  [[nodiscard]] std::vector<std::string> warnings() const;
  [[nodiscard]] const trees::ensemble& ensemble() const { return ensemble_; }

 private:
  flow_model(std::string_view name, trees::ensemble ensemble, std::vector<feature> inputs);

  evidence reason_;
  trees::ensemble ensemble_;
  std::vector<feature> inputs_;
  std::vector<feature> tested_;  // by the trees, the most tested first
};

/// With `explains`, each suspicion holds the model and its row, so that an alert can be explained.
[[nodiscard]] findings evaluate_model(const std::shared_ptr<const flow_model>& model,
                                      const flow_batch& batch, bool explains);

/// With `explains`, its suspicions have `evidence::explain`.
[[nodiscard]] result<engine> model_engine(const std::string& name, result<flow_model> loaded,
                                          bool explains);

}  // namespace troupe::detection
