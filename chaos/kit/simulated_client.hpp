#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>

#include <functional>

#include "chaos/engine/simulator/simulated_port.hpp"

namespace troupe::chaos {

/// Sends one HTTP request on a connection of its own. See `simulation::request`.
void send_http(simulated_port& port, const http_request& sent,
               std::move_only_function<void(result<http_response>)> done);

}  // namespace troupe::chaos
