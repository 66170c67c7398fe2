#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/caf.hpp>
#include <troupe/objective_status.hpp>

#include <cstdint>
#include <optional>

namespace troupe {

/// The current value of an objective's metric. `nullopt` means that there is no such metric.
struct metric_update {
  std::optional<metric_sample> sample;

  friend bool operator==(const metric_update&, const metric_update&) = default;
};

using objective_monitor_actor = caf::typed_actor<caf::reacts_to<metric_update>>;

/// Tells the sampler which actor monitors an objective from now on. Without a monitor, the sampler
/// stops reading the metrics of the objective with this name.
struct objective_route {
  objective definition;
  objective_monitor_actor monitor;
};

using metric_sampler_actor =
    caf::typed_actor<caf::reacts_to<objective_route>, caf::reacts_to<tick_atom>>;

}  // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::metric_update)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::objective_route)
