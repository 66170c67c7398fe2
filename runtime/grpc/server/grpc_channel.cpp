#include "runtime/grpc/server/grpc_channel.hpp"

#include <nlohmann/json.hpp>

namespace troupe::http {

std::string error_text_of(const http_response& response) {
  const auto body = nlohmann::json::parse(response.body, nullptr, false);
  const nlohmann::json::json_pointer text("/error/what");
  if (body.contains(text) && body.at(text).is_string()) return body.at(text).get<std::string>();
  return "HTTP status " + std::to_string(response.status);
}

}  // namespace troupe::http
