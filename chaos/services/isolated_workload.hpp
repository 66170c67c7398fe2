#pragma once

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// Calls over HTTP to a service whose worker is a child process. It uses the public interface only.
[[nodiscard]] workload_definition isolated_workload();

}  // namespace troupe::chaos
