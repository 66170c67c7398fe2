#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>
#include <troupe/rng.hpp>

#include <functional>

namespace troupe {

struct simulated_response {
  result<http_response> response = http_response{};  // An error stands for a broken connection.
  duration delay{0};
};

/// Stands for a server outside of a simulation, see `simulation::serve`. It must not block.
using simulated_server = std::function<simulated_response(const http_request&, rng&)>;

}  // namespace troupe
