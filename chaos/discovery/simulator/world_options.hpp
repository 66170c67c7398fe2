#pragma once

#include <troupe/discovery/traffic.hpp>

#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/apps/discovery/node_parts.hpp"

namespace troupe::chaos {

class cost_table;

/// What simulated stages find, and how long they take.
struct stage_setup {
  std::shared_ptr<const worker::stage_table> real_stages = {};  // null: the findings are modelled
  std::shared_ptr<const cost_table> costs = {};                 // null means the built-in table
};

struct world_options {
  std::uint64_t seed = 1;
  std::uint32_t nodes = 1;
  options settings;  // for every node
  stage_setup stages = {};
};

}  // namespace troupe::chaos
