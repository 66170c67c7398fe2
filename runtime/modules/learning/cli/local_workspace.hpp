#pragma once

#include <troupe/module_declaration.hpp>

#include "runtime/modules/learning/workspace.hpp"

namespace troupe::learning {

/// Opens the store of the configuration without a node, with the gates that it has now.
/// A caller that writes audit records passes the modules of its program.
[[nodiscard]] result<workspace> local_workspace(const options& settings,
                                                const std::vector<module_definition>& modules = {});

}  // namespace troupe::learning
