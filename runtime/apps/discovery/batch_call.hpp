#pragma once

#include "runtime/apps/discovery/discover_call.hpp"

namespace troupe::detail {

inline constexpr std::size_t max_batch_inputs = 1000;

/// Handles POST /v1/discover/batch: each of the inputs like a request of its own, all under one deadline.
void handle_batch(std::shared_ptr<const discovery_backend> node, http_request request,
                  http_responder respond);

}  // namespace troupe::detail
