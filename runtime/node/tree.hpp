#pragma once

#include <troupe/module.hpp>

#include <vector>

#include "runtime/node/tree_parts.hpp"

namespace troupe::detail {

/// Describes the supervision tree of a node: first the supervisor "sla" with the monitors of the
/// modules, the metric sampler and a monitor for each configured objective, then the branches of
/// the modules (rest_for_one).
[[nodiscard]] supervision::supervisor_plan make_tree(const tree_parts& parts,
                                                     std::vector<module_children> modules);

}  // namespace troupe::detail
