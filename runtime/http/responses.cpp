#include "runtime/http/responses.hpp"

#include <troupe/support/private_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/utc_time.hpp>

#include <boost/beast/http/rfc7230.hpp>
#include <boost/beast/http/status.hpp>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <memory>
#include <new>
#include <utility>

#include "messages/codecs/deflate.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::http {
namespace {

// The OWASP Secure Headers Project recommends these. The node's page loads only its own files, and no
// other site may embed or frame a response.
constexpr std::string_view security_headers =
    "Cache-Control: no-store\r\n"
    "Content-Security-Policy: default-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "Referrer-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n";

constexpr std::size_t usual_response_bytes = 1000;       // a head and a small body
constexpr std::size_t min_compressed_bytes = 1024;       // less than that fits into one packet
constexpr std::size_t max_compressed_bytes = 1U << 30U;  // zlib counts bytes in 32 bits

// RFC 9110, section 6.4.1.
bool may_have_body(int status) { return status != 204 && status != 304; }

bool has_header(const http_response& response, std::string_view name) {
  return std::ranges::any_of(response.headers, [&](const auto& header) {
    return equal_ignoring_case(header.first, name);
  });
}

// A response may have its own value for each.
void append_security_headers(std::string& head, const http_response& response) {
  if (response.headers.empty()) return static_cast<void>(head.append(security_headers));
  for (std::string_view rest = security_headers; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find('\n') + 1);
    if (!has_header(response, line.substr(0, line.find(':')))) head.append(line);
    rest.remove_prefix(line.size());
  }
}

// A mark can only stand in a string, and that ends with the next quote that is not escaped.
std::string public_json(std::string_view json) {
  std::string out;
  for (std::size_t offset = json.find(private_mark); offset != std::string_view::npos;
       offset = json.find(private_mark)) {
    out.append(json.substr(0, offset)).append(hidden_text);
    while (offset < json.size() && json[offset] != '"') offset += json[offset] == '\\' ? 2U : 1U;
    json.remove_prefix(std::min(offset, json.size()));
  }
  out.append(json);
  return out;
}

// RFC 9110, section 5.6.7. The text is kept for the other responses of its second,
// and is valid until the thread's next call.
std::string_view date_text(std::chrono::system_clock::time_point date) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(date);
  thread_local std::optional<std::time_t> seconds_of_text;
  thread_local std::string text;
  if (seconds_of_text != seconds) text = format_utc(seconds, "%a, %d %b %Y %T GMT");
  seconds_of_text = seconds;
  return text;
}

}  // namespace

http_response rejection(int status, std::string text, http_fields headers) {
  auto response = error_response({errc::bad_input, std::move(text)});
  response.status = status;
  response.headers = std::move(headers);
  return response;
}

error out_of_memory() {
  return {errc::overloaded, "the node has no memory left for this request",
          std::chrono::seconds(1)};
}

error handler_timeout() {
  return {errc::deadline_exceeded, "the handler has not responded in time"};
}

http_response request_timeout() { return rejection(408, stalled_request); }

http_response body_too_large(std::uint64_t bytes, std::uint64_t max_bytes) {
  return error_response({errc::too_large, concat({"the body has at least ", std::to_string(bytes),
                                                  " bytes; http.body_limit_bytes allows ",
                                                  std::to_string(max_bytes)})});
}

std::string response_head(const http_response& response, const response_context& context) {
  const auto reason = obsolete_reason(static_cast<boost::beast::http::status>(response.status));
  std::string head;
  head.reserve(usual_response_bytes);
  head.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
  head.append(reason.data(), reason.size()).append("\r\n");
  append_security_headers(head, response);
  const auto add = [&head](std::string_view name, std::string_view value) {
    head += name;
    head += ':';
    head += ' ';
    head += value;
    head += '\r';
    head += '\n';
  };
  if (!has_header(response, "Date")) add("Date", date_text(context.date));
  if (may_have_body(response.status)) {
    add("Content-Type", response.content_type);
    if (context.framing == body_framing::length)
      add("Content-Length", std::to_string(response.body.size()));
    if (context.framing == body_framing::chunks) add("Transfer-Encoding", "chunked");
  }
  add("Connection", context.keep_alive ? "keep-alive" : "close");
  add("X-Request-Id", std::to_string(context.id.value));
  add("traceparent", traceparent_of(context.trace, context.id));
  if (!context.trace_state.empty()) add("tracestate", context.trace_state);
  if (!context.shared_origin.empty()) {
    add("Access-Control-Allow-Origin", context.shared_origin);
    add("Access-Control-Expose-Headers", context.shares_all_headers ? "*" : "ETag, Retry-After");
    add("Vary", "Origin");
  } else if (context.shares_all_headers && has_header(response, "Cache-Control")) {
    add("Vary", "Origin");  // A cache must not give this copy to a page of an allowed origin.
  }
  if (response.status == 429 || response.status == 503) {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(response.retry_after).count();
    add("Retry-After", std::to_string(std::max<std::int64_t>(1, seconds)));
  }
  for (const auto& [name, value] : response.headers) add(name, value);
  head += "\r\n";
  return head;
}

// They are read from the lines of HTTP/1.1, so that the two cannot differ.
http_fields response_fields(const http_response& response, const response_context& context) {
  // RFC 9113, section 8.2.2.
  static constexpr std::array<std::string_view, 5> forbidden{"Connection", "Keep-Alive",
                                                             "Proxy-Connection", "TE", "Upgrade"};
  const std::string head = response_head(response, context);
  http_fields fields{{":status", std::to_string(response.status)}};
  std::string_view rest = head;
  for (rest.remove_prefix(rest.find('\n') + 1); rest != "\r\n";
       rest.remove_prefix(rest.find('\n') + 1)) {
    const std::string_view line = rest.substr(0, rest.find('\r'));
    const std::string_view name = line.substr(0, line.find(':'));
    if (std::ranges::none_of(forbidden,
                             [name](auto other) { return equal_ignoring_case(name, other); }))
      fields.emplace_back(name, trimmed(line.substr(name.size() + 1)));
  }
  return fields;
}

std::string body_chunk(std::string_view bytes) {
  std::array<char, 20> size{};
  std::snprintf(size.data(), size.size(), "%zx", bytes.size());
  return concat({size.data(), "\r\n", bytes, "\r\n"});
}

error check_response(const http_response& response) {
  if (response.status < 200 || response.status > 599) {
    return {errc::internal, "the status of a response must be 200 to 599"};
  }
  if (!may_have_body(response.status) && !response.body.empty()) {
    return {errc::internal, "a response with status 204 or 304 must have no body"};
  }
  const auto has_control = [](std::string_view text) {
    return std::ranges::any_of(text, [](char letter) { return is_control(letter); });
  };
  const auto is_broken = [&](const auto& header) {
    return has_control(header.first) || has_control(header.second);
  };
  if (has_control(response.content_type) || std::ranges::any_of(response.headers, is_broken)) {
    return {errc::internal, "a header of the response contains a control character"};
  }
  if (has_header(response, "Content-Length") || has_header(response, "Transfer-Encoding")) {
    return {errc::internal, "only the server may set Content-Length and Transfer-Encoding"};
  }
  return {};
}

void filter_private_texts(http_response& response, bool is_for_operator) {
  if (!response.content_type.contains("json") || !response.body.contains(private_mark)) return;
  response.body = is_for_operator ? unmarked(response.body) : public_json(response.body);
}

bool accepts_gzip(std::string_view header) {
  using boost::beast::iequals;
  if (header.empty()) return false;
  // Without a comma at the end, Beast 1.74 gives the last coding the parameters of the one before.
  const auto list = concat({header, ","});
  for (const auto& [coding, parameters] : boost::beast::http::ext_list(list)) {
    if (!iequals(coding, "gzip")) continue;
    for (const auto& [name, value] : parameters) {
      if (iequals(name, "q")) return value.find_first_not_of("0.") != value.npos;
    }
    return true;
  }
  return false;
}

bool is_compressible(const http_response& response) {
  const auto size = response.body.size();
  return size >= min_compressed_bytes && size <= max_compressed_bytes &&
         !has_header(response, "Content-Encoding");
}

void compress(http_response& response) {
  std::string compressed;
  codecs::append_gzip(compressed, response.body);
  compressed.shrink_to_fit();
  response.body = std::move(compressed);
  response.headers.emplace_back("Content-Encoding", "gzip");
  response.headers.emplace_back("Vary", "Accept-Encoding");
}

}  // namespace troupe::http
