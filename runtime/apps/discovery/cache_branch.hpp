#pragma once

#include <troupe/module/supervision.hpp>

#include "runtime/apps/discovery/discovery_parts.hpp"

namespace troupe::detail {

/// The supervisor of the cache shards, the link to the shared store and the warmer.
[[nodiscard]] supervision::supervised_child cache_branch(const discovery_parts& parts);

}  // namespace troupe::detail
