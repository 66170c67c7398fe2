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

}  // namespace troupe::chaos
