#pragma once

#include <troupe/module/supervision.hpp>

#include "runtime/apps/discovery/discovery_parts.hpp"

namespace troupe::detail {

/// The supervisor of the coordinator router, the coordinators and the ingress.
[[nodiscard]] supervision::supervised_child gateway_branch(const discovery_parts& parts);

/// Returns null if no rate is limited.
[[nodiscard]] std::shared_ptr<resilience::rate_limiter> make_rate_limiter(
    const rate_limit_section& section);

}  // namespace troupe::detail
