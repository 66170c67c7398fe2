#pragma once

#include <string>

#include "chaos/discovery/world/discovery_nodes.hpp"
#include "chaos/engine/world/world.hpp"
#include "chaos/live/event_loop.hpp"
#include "runtime/http_client/transfer_loop.hpp"

// The HTTP messages between the harness and nodes in other processes.

namespace troupe::chaos {

struct node_endpoint {
  std::string url;
  http_fields headers = {};  // of each request
};

/// Keeps the requests of this process from the proxy of the environment, which would see keys and add latency.
/// Must be called before any other thread is started.
void bypass_proxy();

/// Sends a GET request, and blocks.
[[nodiscard]] result<http_response> get_page(const node_endpoint& node, const std::string& path,
                                             duration timeout);

/// Sends POST /v1/discover, and never repeats it. `done` is called on the client's thread, with
/// `deadline_exceeded` after the timeout.
void send_discovery(http::transfer_loop& client, const node_endpoint& node,
                    const discovery_request& request, duration timeout,
                    std::function<void(const result<http_response>&, time_point received)> done);

/// Decodes the response to `request`. The result contains only what the verdict looks at.
[[nodiscard]] discovery_outcome outcome_of(const result<http_response>& response,
                                           const discovery_request& request);

/// Sends a discovery request to a node over HTTP. `done` is called on the loop. If there is no
/// response within one minute after the deadline, `done` is never called.
void post_discovery(http::transfer_loop& client, event_loop& loop, const node_endpoint& node,
                    const discovery_request& request, outcome_callback done);

/// Adds the jobs in the routers of a node, as reported on its /metrics page.
void count_jobs_in_page(const std::string& page, open_jobs& jobs);
/// Asks the node for that page. Without it, the jobs are not `known`.
void count_jobs_at(const node_endpoint& node, duration timeout, open_jobs& jobs);

}  // namespace troupe::chaos
