#pragma once

#include <troupe/module/running_actors.hpp>
#include <troupe/module/supervision.hpp>

#include <vector>

#include "runtime/node/tree_parts.hpp"

namespace troupe::detail {

/// The supervisor "sla": `monitors`, then the metric sampler, and a monitor for each configured
/// objective.
[[nodiscard]] supervision::supervised_child sla_branch(
    const tree_parts& parts, std::vector<supervision::supervised_child> monitors);

/// The monitor of one objective. `id` is the name of the child.
[[nodiscard]] supervision::supervised_child objective_child(const tree_parts& parts,
                                                            const std::string& id,
                                                            const objective& watched);

/// Replaces the monitors of the `running` objectives that differ from the `wanted` ones. The others
/// keep their history. Blocks until the supervisor has responded. If it does not, `running` says how
/// far the change has come.
[[nodiscard]] error replace_objectives(const tree_parts& parts, const running_actors& actors,
                                       std::vector<objective>& running,
                                       const std::vector<objective>& wanted);

}  // namespace troupe::detail
