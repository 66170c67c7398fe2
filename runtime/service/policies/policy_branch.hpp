#pragma once

#include "runtime/service/service_branch.hpp"

namespace troupe::detail {

/// The supervisor "policies" of a service, with its "breaker" and its "cache". It needs at least one of them.
[[nodiscard]] supervision::supervised_child policy_branch(const tree_parts& parts,
                                                          const service_options& options,
                                                          const service_connections& connections);

}  // namespace troupe::detail
