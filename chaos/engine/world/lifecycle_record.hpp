#pragma once

#include <troupe/module/supervision.hpp>

#include <optional>

#include "chaos/engine/history/run_history.hpp"

namespace troupe::chaos {

/// One start of a node.
struct node_start {
  std::uint32_t node = 0;
  std::uint64_t number = 0;  // from 1
};

/// The record of an event in the supervision tree of a node. `node_time` is the time on the node's
/// clock. Returns `nullopt` for an orderly end of a supervisor, which no invariant needs.
[[nodiscard]] std::optional<event_record> record_of(const supervision::lifecycle_event& event,
                                                    node_start start, time_point time,
                                                    time_point node_time);

}  // namespace troupe::chaos
