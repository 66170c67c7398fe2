#pragma once

#include <map>

#include "actors/apps/detection/models/flow_forest.hpp"

namespace troupe::detection {

/// The forests for one batch, each by the index of the first flow that it evaluates. So findings do not
/// depend on where batches end.
using forest_schedule = std::map<std::size_t, forest_ptr>;

/// Fits one forest after another to a stream: after 2,048 flows, then at doubling intervals of at most
/// 32,768 flows.
class forest_learner {
 public:
  /// Goes on from `earlier` and its sample. `on_fit` gets each new forest. Both may be empty.
  explicit forest_learner(forest_ptr earlier = {},
                          std::function<void(const forest_ptr&)> on_fit = {});

  /// No flow is scheduled for a forest that was fitted to it.
  [[nodiscard]] forest_schedule learn(const flow_batch& batch);

 private:
  void plan_next_fit();

  forest_ptr forest_;
  std::function<void(const forest_ptr&)> on_fit_;
  flow_sample sample_;
  rng random_;
  std::uint64_t next_fit_ = 0;
};

/// Abstains on flows without a forest. With `explains`, suspicions have `evidence::explain`.
[[nodiscard]] findings evaluate_forests(const forest_schedule& forests, const flow_batch& batch,
                                        bool explains);

/// Evaluates with `fixed`. If that is null, it learns from the flows that it evaluates, so each stream
/// needs a copy of the engine.
[[nodiscard]] engine forest_engine(const forest_ptr& fixed = {}, bool explains = false);

}  // namespace troupe::detection
