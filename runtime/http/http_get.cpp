#include <troupe/support/http_get.hpp>

#include <curl/curl.h>

#include <memory>
#include <optional>

#include "runtime/http/transfer.hpp"

namespace troupe::http {
namespace {

std::optional<std::string> part_of(const std::string& url, CURLUPart wanted) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts(curl_url(), &curl_url_cleanup);
  char* text = nullptr;
  if (!parts || curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      curl_url_get(parts.get(), wanted, &text, 0) != CURLUE_OK) {
    return std::nullopt;
  }
  return std::unique_ptr<char, decltype(&curl_free)>(text, &curl_free).get();
}

result<std::string> body_from(const char* method, const std::string& url, const std::string& token,
                              const http_get_limits& limits) {
  auto answer = http_send(method, url, token, {}, limits);
  if (!answer) return answer.error();
  if (answer->status == 200) return std::move(answer->body);
  return error{errc::unavailable, url + " answered status " + std::to_string(answer->status) +
                                      ": " + answer->body.substr(0, 200)};
}

}  // namespace

result<http_answer> http_send(const char* method, const std::string& url, const std::string& token,
                              std::string_view body, const http_get_limits& limits) {
  if (has_credentials(url)) {
    return error{errc::bad_input,
                 "the address has a user or password in it; a node asks for its key alone"};
  }
  transfer_request request{.method = method,
                           .url = url,
                           .body = body,
                           .timeout = limits.timeout,
                           .max_response_bytes = limits.max_bytes};
  if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
  if (!body.empty()) request.headers.emplace_back("Content-Type", "application/octet-stream");
  transfer exchange;
  exchange.prepare(std::move(request));
  const CURLcode outcome = exchange.perform();
  if (outcome == CURLE_WRITE_ERROR) {
    return error{errc::unavailable, url + ": the response has more than " +
                                        std::to_string(limits.max_bytes) +
                                        " bytes, the size limit of a response; is it a node?"};
  }
  if (outcome != CURLE_OK) {
    return error{errc::unavailable, url + ": " + curl_easy_strerror(outcome) +
                                        "; is a node running there, with HTTP?"};
  }
  http_response response = exchange.take_response();
  return http_answer{response.status, std::move(response.body)};
}

result<std::string> http_get(const std::string& url, const std::string& token,
                             const http_get_limits& limits) {
  return body_from("GET", url, token, limits);
}

result<std::string> http_post(const std::string& url, const std::string& token) {
  return body_from("POST", url, token, {});
}

std::string host_in_url(const std::string& url) {
  return part_of(url, CURLUPART_HOST).value_or("");
}

bool has_credentials(const std::string& url) { return part_of(url, CURLUPART_USER).has_value(); }

}  // namespace troupe::http
