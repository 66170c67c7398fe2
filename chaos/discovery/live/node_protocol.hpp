#pragma once

#include <string>

#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/engine/world/world.hpp"
#include "chaos/live/event_loop.hpp"
#include "chaos/live/http_client.hpp"

// The HTTP messages between the harness and nodes in other processes.

namespace troupe::chaos {

/// Encodes the body of POST /v1/discover.
[[nodiscard]] std::string body_of(const discovery_request& request);

/// Decodes the response to `request`. The result contains only what the verdict looks at.
[[nodiscard]] discovery_outcome outcome_of(const client_response& response,
                                           const discovery_request& request);

/// Sends a discovery request to a node over HTTP. `done` is called on the loop. If there is no
/// response within one minute after the deadline, `done` is never called.
void post_discovery(http_client& client, event_loop& loop, const std::string& url,
                    const discovery_request& request, outcome_callback done);

/// Adds the jobs in the routers of a node, as reported on its /metrics page.
void count_jobs_in_page(const std::string& page, open_jobs& jobs);

}  // namespace troupe::chaos
