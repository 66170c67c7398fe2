#pragma once

#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::http {

struct http_get_limits {
  duration timeout = std::chrono::seconds(10);  // for the whole transfer
  std::uint64_t max_bytes = 64ULL << 20U;
};

/// Sends a GET request to a node and returns the body of the response. Blocks for at most
/// `limits.timeout`. `token` is sent as a bearer token unless it is empty. Every status but 200 is
/// an error. The error names the URL and what happened. A URL that contains a user or password is
/// rejected, and the error does not repeat it. So is a token that would leave this machine without TLS.
/// If the variable SSL_CERT_FILE names a file, its CAs take the place of the system's.
[[nodiscard]] result<std::string> http_get(const std::string& url, const std::string& token,
                                           const http_get_limits& limits = {});

/// The same for an order: a POST request without a body.
[[nodiscard]] result<std::string> http_post(const std::string& url, const std::string& token);

struct http_answer {
  int status = 0;
  std::string body = {};
};

/// The same for any method, with a body of plain bytes unless that is empty. A status is no error here.
[[nodiscard]] result<http_answer> http_send(const char* method, const std::string& url,
                                            const std::string& token, std::string_view body,
                                            const http_get_limits& limits);

/// Returns `bad_config` if a token for this URL would leave the machine without TLS.
[[nodiscard]] error check_way_of_token(const std::string& url);

/// The host of a URL, with brackets if it is an IPv6 address. Empty if the text is no URL.
[[nodiscard]] std::string host_in_url(const std::string& url);

/// Whether a URL contains a user or a password.
[[nodiscard]] bool has_credentials(const std::string& url);

}  // namespace troupe::http
