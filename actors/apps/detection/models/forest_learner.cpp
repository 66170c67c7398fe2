#include "actors/apps/detection/models/forest_learner.hpp"

#include "actors/apps/detection/models/explained_row.hpp"

namespace troupe::detection {

forest_learner::forest_learner(forest_ptr earlier, std::function<void(const forest_ptr&)> on_fit)
    : forest_(std::move(earlier)),
      on_fit_(std::move(on_fit)),
      sample_(forest_ ? forest_->sample() : flow_sample{}),
      random_(sample_.flows) {
  plan_next_fit();
}

void forest_learner::plan_next_fit() {
  constexpr std::uint64_t max_interval = 32'768;
  next_fit_ =
      sample_.flows + std::clamp<std::uint64_t>(sample_.flows, forest_sample_flows, max_interval);
}

forest_schedule forest_learner::learn(const flow_batch& batch) {
  constexpr std::uint64_t remembered_flows = 1'000'000;
  forest_schedule forests{{0, forest_}};
  for (std::size_t index = 0; index < batch.size(); ++index) {
    if (const auto point = forest_point_of(batch[index]))
      sample_.add(*point, random_, remembered_flows);
    if (sample_.flows < next_fit_) continue;
    plan_next_fit();
    forests[index + 1] = forest_ = flow_forest::fit(sample_, random_);
    if (on_fit_) on_fit_(forest_);
  }
  return forests;
}

findings evaluate_forests(const forest_schedule& forests, const flow_batch& batch, bool explains) {
  findings found;
  forest_ptr forest;
  for (std::size_t index = 0; index < batch.size(); ++index) {
    if (const auto next = forests.find(index); next != forests.end()) forest = next->second;
    const std::optional<forest_point> point = forest_point_of(batch[index]);
    if (!point || !forest) {
      ++found.abstentions;
      continue;
    }
    std::optional<evidence> reason = forest->suspect(*point);
    if (!reason) continue;
    reason->flow = index;
    if (explains) {
      reason->explain = [forest, point, row = batch[index].features] {
        return explained_row("log2 of isolation", forest_features, row,
                             forest->shapley_values(*point));
      };
    }
    found.suspicions.push_back(*std::move(reason));
  }
  return found;
}

engine forest_engine(const forest_ptr& fixed, bool explains) {
  return {"forest", [fixed, explains, learner = forest_learner()](const batch_ptr& batch) mutable {
            return evaluate_forests(fixed ? forest_schedule{{0, fixed}} : learner.learn(*batch),
                                    *batch, explains);
          }};
}

}  // namespace troupe::detection
