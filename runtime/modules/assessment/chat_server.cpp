#include "runtime/modules/assessment/chat_server.hpp"

#include <fmt/core.h>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <algorithm>

#include "runtime/http/access_policy.hpp"
#include "runtime/http/transfer.hpp"

namespace troupe::assessment {
namespace {

chat_exchange exchange_of(CURLcode code, http_response response) {
  const int status = response.status;
  if (status > 200) {
    const bool is_transient = status == 408 || status == 429 || status >= 500;
    const char* const advice =
        status == 401 || status == 403 ? "; check llm.key_file" : "; check llm.url and llm.model";
    return {.problem = {errc::unavailable,
                        fmt::format("the server answered {}{}", status, is_transient ? "" : advice),
                        response.retry_after},
            .is_transient = is_transient,
            .is_free = true};
  }
  if (code == CURLE_OK) return {.body = std::move(response.body)};
  if (code == CURLE_WRITE_ERROR)
    return {.problem = {errc::unavailable, "the response is larger than 1 MiB"}};
  if (code == CURLE_OPERATION_TIMEDOUT)
    return {.problem = {errc::deadline_exceeded, "the server did not respond in time"}};
  return {
      .problem = {errc::unavailable, concat({"the connection failed: ", curl_easy_strerror(code)})},
      .is_transient = true,
      .is_free = code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST};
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
  chat_server server{.url = url.substr(0, url.find_last_not_of('/') + 1),
                     .is_loopback = http::is_loopback_host(http::host_name_of(host)),
                     .ca_file = settings.ca_file};
  if (!server.url.ends_with("/chat/completions")) server.url += "/chat/completions";
  if (is_plain && !server.is_loopback && (settings.send_payload || !settings.key_file.empty()))
    return error{errc::bad_config,
                 "llm.url: a key or payload leaves this machine only over https://"};
  if (settings.key_file.empty()) return server;
  const auto key = http::read_token(settings.key_file, "llm.key_file");
  if (!key) return key.error();
  server.key = *key;
  return server;
}

chat_exchange post_chat(const chat_server& server, const std::string& content, duration timeout,
                        std::stop_token stop) {
  http_fields headers{{"Content-Type", "application/json"}};
  if (!server.key.empty()) headers.emplace_back("Authorization", concat({"Bearer ", server.key}));
  http::transfer request;
  request.prepare({.url = server.url,
                   .headers = std::move(headers),
                   .body = content,
                   .timeout = std::max(timeout, duration{1}),
                   .max_response_bytes = 1U << 20U,
                   .ca_file = server.ca_file,
                   .should_stop = [stop = std::move(stop)] { return stop.stop_requested(); }});
  const CURLcode code = request.perform();
  return exchange_of(code, request.take_response());
}

}  // namespace troupe::assessment
