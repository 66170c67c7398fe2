#include <troupe/support/http_get.hpp>

#include <curl/curl.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>

#include <array>
#include <cstdlib>
#include <memory>
#include <optional>

#include "runtime/http/access_policy.hpp"
#include "runtime/http/transfer.hpp"
#include "runtime/shared/secret_rule.hpp"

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

bool is_https(const std::string& url) { return part_of(url, CURLUPART_SCHEME) == "https"; }

// Commands reach a node of their machine at its `http.address`, which need not be loopback.
bool is_address_of_this_machine(const std::string& address) {
  if (address == "0.0.0.0" || address == "::") return true;
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return false;
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> interfaces(first, &::freeifaddrs);
  for (const ifaddrs* each = first; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr) continue;
    const socklen_t size =
        each->ifa_addr->sa_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(each->ifa_addr, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) ==
            0 &&
        address == text.data())
      return true;
  }
  return false;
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

error check_way_of_token(const std::string& url) {
  // libcurl takes an address without a scheme for HTTP.
  const std::string host = host_name_of(host_in_url(url.contains("://") ? url : "http://" + url));
  if (may_send_secret(host, is_https(url)) || is_address_of_this_machine(host)) return {};
  return {errc::bad_config,
          "a token leaves this machine only by https; give the node " + host +
              " http.certificate_file and http.key_file, and name a CA of your own in the variable "
              "SSL_CERT_FILE"};
}

result<http_answer> http_send(const char* method, const std::string& url, const std::string& token,
                              std::string_view body, const http_get_limits& limits) {
  if (has_credentials(url)) {
    return error{errc::bad_input,
                 "the address has a user or password in it; a node asks for its key alone"};
  }
  if (error problem = token.empty() ? error{} : check_way_of_token(url)) return problem;
  const bool has_tls = is_https(url);
  transfer_request request{.method = method,
                           .url = url,
                           .body = body,
                           .timeout = limits.timeout,
                           .max_response_bytes = limits.max_bytes};
  if (const char* file = ::secure_getenv("SSL_CERT_FILE"); has_tls && file != nullptr)
    request.ca_file = file;
  if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
  if (!body.empty()) request.headers.emplace_back("Content-Type", "application/octet-stream");
  transfer exchange;
  exchange.prepare(std::move(request));
  if (!token.empty() && !has_tls) curl_easy_setopt(exchange.handle(), CURLOPT_PROXY, "");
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
