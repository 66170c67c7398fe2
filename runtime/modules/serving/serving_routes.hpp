#pragma once

#include <troupe/serving.hpp>

namespace troupe::serving {

/// `GET /v1/services`, and `POST /v1/services/NAME` and the own paths of each model.
/// They use the models only when a request comes.
[[nodiscard]] std::vector<http_route> serving_routes(const serving_handle& served);

}  // namespace troupe::serving
