#include "runtime/modules/assessment/chat_server.hpp"

#include <fmt/core.h>
#include <troupe/support/blocking_http.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <curl/curl.h>

#include <fstream>

namespace troupe::assessment {
namespace {

constexpr std::string_view completions_path = "/chat/completions";

chat_exchange failed_exchange(error problem) {
  if (problem.code == errc::too_large)
    return {.problem = {errc::unavailable, "the response is larger than 1 MiB"}};
  if (problem.code != errc::unavailable) return {.problem = std::move(problem)};
  const auto is = [&](CURLcode code) { return problem.text.ends_with(curl_easy_strerror(code)); };
  return {.problem = {errc::unavailable, concat({"the connection failed: ", problem.text})},
          .is_transient = true,
          .is_free = is(CURLE_COULDNT_CONNECT) || is(CURLE_COULDNT_RESOLVE_HOST)};
}

}  // namespace

result<chat_server> chat_server_of(const llm_settings& settings) {
  const std::string& url = settings.url;
  const std::string host = http::host_in_url(url);
  const bool is_plain = url.starts_with("http://");
  if (host.empty() || (!is_plain && !url.starts_with("https://")))
    return error{errc::bad_config, "llm.url: expected an address such as http://127.0.0.1:8081/v1"};
  if (http::has_credentials(url) || url.find_first_of("?#") != std::string::npos)
    return error{errc::bad_config,
                 "llm.url: it must have no user, password or query; use llm.key_file"};
  if (!settings.ca_file.empty() && !std::ifstream(settings.ca_file))
    return error{errc::bad_config, concat({"llm.ca_file: ", settings.ca_file, " cannot be read"})};
  chat_server server{.url = url.substr(0, url.find_last_not_of('/') + 1),
                     .ca_file = settings.ca_file};
  if (server.url.ends_with(completions_path))
    server.url.resize(server.url.size() - completions_path.size());
  if (is_plain && !http::is_loopback(host) && (settings.send_payload || !settings.key_file.empty()))
    return error{errc::bad_config,
                 "llm.url: a key or payload leaves this machine only over https://"};
  if (settings.key_file.empty()) return server;
  const auto key = http::read_token(settings.key_file, "llm.key_file");
  if (!key) return key.error();
  server.key = *key;
  return server;
}

http_client add_chat_server(group& services, const chat_server& server) {
  http_fields headers{{"Content-Type", "application/json"}};
  if (!server.key.empty()) headers.emplace_back("Authorization", concat({"Bearer ", server.key}));
  return add_http_client(services, "llm_server",
                         {.url = server.url,
                          .headers = std::move(headers),
                          .ca_file = server.ca_file,
                          .max_response_bytes = 1U << 20U,
                          .passes_trace = false,
                          .fails_by_status = false,
                          .service = {.breaker = {.enabled = false}}});
}

http_request chat_post(const std::string& content) {
  return {.method = "POST", .path = std::string(completions_path), .body = content};
}

chat_exchange exchange_of(result<http_response> response) {
  if (!response) return failed_exchange(std::move(response).error());
  const int status = response->status;
  if (status == 200) return {.body = std::move(response->body)};
  const bool is_transient = status == 408 || status == 429 || status >= 500;
  const char* const advice =
      status == 401 || status == 403 ? "; check llm.key_file" : "; check llm.url and llm.model";
  return {.problem = {errc::unavailable,
                      fmt::format("the server answered {}{}", status, is_transient ? "" : advice),
                      response->retry_after},
          .is_transient = is_transient,
          .is_free = true};
}

}  // namespace troupe::assessment
