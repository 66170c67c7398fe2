#pragma once

#include <troupe/http.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

// Makes responses, and writes them as HTTP/1.1 (RFC 9112).

namespace troupe::http {

/// The response to a request that the client has to change, with a status that says in which way.
[[nodiscard]] http_response rejection(int status, std::string text, http_fields headers = {});

inline constexpr const char* stalled_request =
    "the request was not complete within http.request_time, which each 4 KiB of a body renew";

// The reasons for which the server responds in place of a handler.
[[nodiscard]] error out_of_memory();
[[nodiscard]] error handler_timeout();
[[nodiscard]] http_response request_timeout();
[[nodiscard]] http_response body_too_large(std::uint64_t bytes, std::uint64_t max_bytes);

/// How the client learns where the body ends. With `none`, the end of the connection or of the stream says so.
enum class body_framing : std::uint8_t { length, chunks, none };

/// What the head of a response says about its request and its connection.
struct response_context {
  request_id id;
  trace_id trace;
  bool keep_alive = false;
  body_framing framing = body_framing::length;
  std::chrono::system_clock::time_point date = std::chrono::system_clock::now();
  std::string_view trace_state = {};
  std::string_view shared_origin = {};  // whose pages may read the response (CORS)
  bool shares_all_headers = false;
};

/// Returns the status line and the headers, with the empty line after them.
[[nodiscard]] std::string response_head(const http_response& response,
                                        const response_context& context);

/// The same head for HTTP/2.
[[nodiscard]] http_fields response_fields(const http_response& response,
                                          const response_context& context);
/// One chunk of a body. An empty one ends it.
[[nodiscard]] std::string body_chunk(std::string_view bytes);

/// Returns `internal` if the response of a handler cannot be sent as it is. With a line break in a
/// header, for example, a client could make the node send a second response.
[[nodiscard]] error check_response(const http_response& response);

/// Takes the private parts out of each string of a body in JSON. For an operator it takes out only their marks.
void filter_private_texts(http_response& response, bool is_for_operator);

/// Whether the value of an Accept-Encoding header allows gzip.
[[nodiscard]] bool accepts_gzip(std::string_view header);
/// Whether the body is large enough to gain from compression, and is not encoded yet.
[[nodiscard]] bool is_compressible(const http_response& response);
/// Replaces the body with its gzip form. Throws std::bad_alloc if zlib has no memory.
void compress(http_response& response);

}  // namespace troupe::http
