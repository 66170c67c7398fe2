#pragma once

#include <troupe/http.hpp>
#include <troupe/result.hpp>

// Keeps the texts of a caller from changing the structure of a request. Errors repeat none of them.

namespace troupe::http {

[[nodiscard]] error check_client_headers(const http_fields& headers);
[[nodiscard]] error check_client_request(const http_request& request);
/// With its `path_parameters` filled in, and percent-encoded.
[[nodiscard]] result<std::string> encoded_path(const http_request& request);
/// Empty, or with its question mark.
[[nodiscard]] std::string encoded_query(const http_fields& parameters);

}  // namespace troupe::http
