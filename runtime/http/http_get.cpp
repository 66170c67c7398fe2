#include <troupe/support/http_get.hpp>

#include <curl/curl.h>

#include <memory>
#include <optional>

#include "runtime/http/access_policy.hpp"

namespace troupe::http {
namespace {

struct response_buffer {
  std::string body;
  std::uint64_t max_bytes = 0;
};

std::size_t collect(char* data, std::size_t size, std::size_t count, void* buffer) {
  auto& [body, max_bytes] = *static_cast<response_buffer*>(buffer);
  if (body.size() + size * count > max_bytes) return 0;  // makes curl end the transfer
  body.append(data, size * count);
  return size * count;
}

std::optional<std::string> part_of(const std::string& url, CURLUPart wanted) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parts(curl_url(), &curl_url_cleanup);
  char* text = nullptr;
  if (!parts || curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      curl_url_get(parts.get(), wanted, &text, 0) != CURLUE_OK) {
    return std::nullopt;
  }
  return std::unique_ptr<char, decltype(&curl_free)>(text, &curl_free).get();
}

result<std::string> transfer(const char* method, const std::string& url, const std::string& token,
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
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> request(curl_easy_init(),
                                                                    &curl_easy_cleanup);
  if (!request) return error{errc::internal, "libcurl cannot start"};
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr,
                                                                      &curl_slist_free_all);
  if (!token.empty()) {
    headers.reset(curl_slist_append(nullptr, ("Authorization: Bearer " + token).c_str()));
  }
  response_buffer response{{}, limits.max_bytes};
  if (!body.empty()) {
    headers.reset(curl_slist_append(headers.release(), "Content-Type: application/octet-stream"));
    curl_easy_setopt(request.get(), CURLOPT_POSTFIELDS, body.data());
    curl_easy_setopt(request.get(), CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(body.size()));
  }
  const auto timeout_ms = std::chrono::ceil<std::chrono::milliseconds>(limits.timeout).count();
  curl_easy_setopt(request.get(), CURLOPT_CUSTOMREQUEST, method);
  curl_easy_setopt(request.get(), CURLOPT_URL, url.c_str());
  curl_easy_setopt(request.get(), CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(request.get(), CURLOPT_TIMEOUT_MS, static_cast<long>(timeout_ms));
  curl_easy_setopt(request.get(), CURLOPT_NOSIGNAL, 1L);
  // A proxy from the environment would get the token of a node on this machine.
  if (is_loopback_host(host_name_of(host_in_url(url))))
    curl_easy_setopt(request.get(), CURLOPT_PROXY, "");
  curl_easy_setopt(request.get(), CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(request.get(), CURLOPT_WRITEFUNCTION, &collect);
  curl_easy_setopt(request.get(), CURLOPT_WRITEDATA, &response);
  const auto outcome = curl_easy_perform(request.get());
  long status = 0;
  curl_easy_getinfo(request.get(), CURLINFO_RESPONSE_CODE, &status);
  if (outcome == CURLE_WRITE_ERROR) {
    return error{errc::unavailable, url + ": the response has more than " +
                                        std::to_string(limits.max_bytes) +
                                        " bytes, the size limit of a response; is it a node?"};
  }
  if (outcome != CURLE_OK) {
    return error{errc::unavailable, url + ": " + curl_easy_strerror(outcome) +
                                        "; is a node running there, with HTTP?"};
  }
  return http_answer{static_cast<int>(status), std::move(response.body)};
}

result<std::string> http_get(const std::string& url, const std::string& token,
                             const http_get_limits& limits) {
  return transfer("GET", url, token, limits);
}

result<std::string> http_post(const std::string& url, const std::string& token) {
  return transfer("POST", url, token, {});
}

std::string host_in_url(const std::string& url) {
  return part_of(url, CURLUPART_HOST).value_or("");
}

bool has_credentials(const std::string& url) { return part_of(url, CURLUPART_USER).has_value(); }

}  // namespace troupe::http
