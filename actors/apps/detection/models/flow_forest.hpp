#pragma once

#include "actors/apps/detection/base/engine.hpp"
#include "actors/apps/detection/models/flow_sample.hpp"
#include "actors/modules/anomalies/isolation_tree.hpp"

namespace troupe::detection {

class flow_forest;
using forest_ptr = std::shared_ptr<const flow_forest>;

/// The model `forest`: an isolation forest that suspects flows which are unlike its sample. It does not
/// change, so threads can share it.
class flow_forest {
 public:
  /// Throws std::invalid_argument unless the sample is full.
  [[nodiscard]] static forest_ptr fit(flow_sample sample, rng& random);
  /// Reads what `bytes` has returned. The error says whether it is foreign, damaged or too new.
  [[nodiscard]] static result<forest_ptr> read(std::string_view bytes);
  [[nodiscard]] static result<forest_ptr> load(const std::string& path);
  /// A `state_archive` with the trees, and with the sample so that learning can go on.
  [[nodiscard]] std::string bytes() const;

  /// Is near 1 for an outlier, and at most about 0.5 for an ordinary flow.
  [[nodiscard]] float score(const forest_point& flow) const;
  /// Returns `nullopt` unless the score is above the threshold.
  [[nodiscard]] std::optional<evidence> suspect(const forest_point& flow) const;
  /// Returns each feature's part of the score's log2, and then that of the median flow.
  [[nodiscard]] std::vector<double> shapley_values(const forest_point& flow) const;

  [[nodiscard]] const flow_sample& sample() const { return sample_; }
  [[nodiscard]] const forest_point& median() const { return median_; }
  [[nodiscard]] float threshold() const { return threshold_; }

 private:
  static constexpr std::size_t tree_count = 32;
  static constexpr std::size_t tree_rows = 256;

  void transfer(anomalies::state_archive& archive);

  std::array<anomalies::isolation_tree<8>, tree_count> trees_;
  forest_point median_{};
  float threshold_ = 1;
  flow_sample sample_;
};

}  // namespace troupe::detection
