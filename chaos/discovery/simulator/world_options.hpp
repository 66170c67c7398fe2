#pragma once

#include <troupe/discovery/traffic.hpp>

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/discovery/node_parts.hpp"

namespace troupe::chaos {

class cost_table;

enum class stage_implementation : std::uint8_t { modelled, real };

struct world_options {
  std::uint64_t seed = 1;
  std::uint32_t nodes = 1;
  options settings;  // for every node
  stage_implementation stages = stage_implementation::modelled;
  std::shared_ptr<const worker::stage_table> real_stages = {};  // for stage_implementation::real
  const cost_table* costs = nullptr;                            // null means the built-in table
  duration link_delay = std::chrono::microseconds(200);
  duration link_jitter = std::chrono::microseconds(100);
  // Time until the operator restarts a node that gave up.
  duration restart_node_after = std::chrono::seconds(1);
};

}  // namespace troupe::chaos
