#pragma once

#include <troupe/http.hpp>

#include <chrono>
#include <string>
#include <string_view>

// Makes responses, and writes them as HTTP/1.1 (RFC 9112).

namespace troupe::http {

/// The response to a request that the client has to change, with a status that says in which way.
[[nodiscard]] http_response rejection(int status, std::string text, http_fields headers = {});

/// What the head of a response says about its request and its connection.
struct response_context {
  request_id id;
  trace_id trace;
  bool keep_alive = false;
  std::chrono::system_clock::time_point date = std::chrono::system_clock::now();
  std::string_view trace_state = {};
  std::string_view shared_origin = {};  // whose pages may read the response (CORS)
};

/// Returns the status line and the headers, with the empty line after them.
[[nodiscard]] std::string response_head(const http_response& response,
                                        const response_context& context);

/// Returns `internal` if the response of a handler cannot be sent as it is. With a line break in a
/// header, for example, a client could make the node send a second response.
[[nodiscard]] error check_response(const http_response& response);

/// Whether the value of an Accept-Encoding header allows gzip.
[[nodiscard]] bool accepts_gzip(std::string_view header);
/// Whether the body is large enough to gain from compression, and is not encoded yet.
[[nodiscard]] bool is_compressible(const http_response& response);
/// Replaces the body with its gzip form. Throws std::bad_alloc if zlib has no memory.
void compress(http_response& response);

}  // namespace troupe::http
