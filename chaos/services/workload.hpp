#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// Orders to a module with two plain services and a route. It uses the public interface only.
[[nodiscard]] workload_definition services_workload();

}  // namespace troupe::chaos
