#pragma once

#include <troupe/http.hpp>

#include <string>
#include <string_view>

// One HTTP request on a connection of its own, to Troupe's server.

namespace troupe::chaos {

[[nodiscard]] std::string bytes_of(const http_request& sent);
/// False if the server has died while it wrote.
[[nodiscard]] bool is_whole_response(std::string_view bytes);
[[nodiscard]] http_response response_in(std::string_view bytes);

// The other side, for the outside servers of a workload and Troupe's client.

/// Erases the first request from the bytes, if it is whole.
[[nodiscard]] std::optional<http_request> take_request(std::string& bytes);
[[nodiscard]] std::string bytes_of(const http_response& sent);

}  // namespace troupe::chaos
