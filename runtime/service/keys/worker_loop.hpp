#pragma once

#include <memory>

#include "runtime/service/keys/lane_setup.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/worker/worker_lane.hpp"

namespace troupe::detail {

/// Connects one incarnation of a worker with the entities of its service. The worker runs a loop if the class has its own
/// `loop_group`.
[[nodiscard]] std::shared_ptr<worker_lane> make_worker_lane(std::shared_ptr<local_keys> keys,
                                                            lane_slot& slot, lane_options options);

}  // namespace troupe::detail
