#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>
#include <troupe/rollout_options.hpp>

#include <nlohmann/json.hpp>

#include <functional>
#include <string>
#include <vector>

namespace troupe::rollouts {

class rollouts_module;

[[nodiscard]] std::vector<http_route> rollout_routes(rollouts_module& module);
/// For operators, and those of OpenFeature's remote protocol.
[[nodiscard]] std::vector<http_route> gate_routes(rollouts_module& module);

// What the routes of rollouts and gates share.

using json = nlohmann::ordered_json;

[[nodiscard]] inline http_response json_response(const json& body, int status = 200) {
  return {.status = status,
          .body = body.dump(-1, ' ', false, json::error_handler_t::replace) + '\n'};
}

[[nodiscard]] inline http_handler json_handler(
    std::function<result<json>(const http_request&)> answer) {
  return [answer = std::move(answer)](const http_request& request, const http_responder& respond) {
    const result<json> body = answer(request);
    respond(body ? json_response(*body) : order_error_response(body.error(), request));
  };
}

[[nodiscard]] inline std::string parameter_of(const http_request& request, std::string_view name) {
  return std::string(request.parameter(name).value_or(""));
}

[[nodiscard]] inline order_note note_of(const http_request& request) {
  return {parameter_of(request, "reason"), request.user};
}

/// A POST route that blocks on the store. It has the parameter "reason" as well.
[[nodiscard]] inline http_route order_route(std::string path, std::string name,
                                            std::string description,
                                            std::vector<http_parameter> parameters,
                                            std::function<result<json>(const http_request&)> order,
                                            http_access access = http_access::operator_) {
  parameters.push_back({.name = "reason", .description = "For the audit log."});
  return {.method = "POST",
          .path = std::move(path),
          .name = std::move(name),
          .description = std::move(description),
          .access = access,
          .executor = http_executor::control,
          .parameters = std::move(parameters),
          .handler = json_handler(std::move(order))};
}

}  // namespace troupe::rollouts
