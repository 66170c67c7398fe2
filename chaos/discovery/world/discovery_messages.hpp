#pragma once

#include <troupe/discovery/findings.hpp>

#include "chaos/engine/system/message_controls.hpp"

namespace troupe::chaos {

/// What faults can do to the messages of coordinators, stages and shards.
[[nodiscard]] const message_controls& discovery_messages();

/// All workers of a stage. Faults that affect computations do not distinguish between them.
[[nodiscard]] fault_target workers_target(std::uint32_t node, stage_id stage);

}  // namespace troupe::chaos
