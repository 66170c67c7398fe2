#pragma once

#include <troupe/tree_snapshot.hpp>

#include <nlohmann/json_fwd.hpp>

#include "runtime/node/service_inspector.hpp"
#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// The rows of GET /v1/workers: what the metrics and the tree say about the workers of each service. Those with processes come
/// first, and then the other services of the program.
[[nodiscard]] nlohmann::json worker_figures(const std::vector<inspected_service>& services,
                                            const telemetry::metrics& metrics,
                                            const tree_snapshot& tree);

}  // namespace troupe::detail
