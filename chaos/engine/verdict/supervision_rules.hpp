#pragma once

#include <functional>
#include <string_view>

#include <troupe/options.hpp>
#include "chaos/engine/verdict/invariants.hpp"

namespace troupe::chaos {

/// Which rules hold for the supervisor at a path, besides the root and "sla". Both may be empty.
struct tree_shape {
  // Its children are actors, and it restarts each alone, within the limits of `supervision.*`.
  std::function<bool(std::string_view path)> supervises_workers = {};
  std::function<bool(std::string_view path)> restarts_later_siblings = {};
};

/// Checks the lifecycle events of a run against the rules of supervision: restart_intensity,
/// start_order and lives_count_on. It does not use the code of the supervisors.
void check_supervision(const run_history& history, const options& settings, const tree_shape& shape,
                       violation_list& violations);

}  // namespace troupe::chaos
