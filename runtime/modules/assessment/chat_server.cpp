#include "runtime/modules/assessment/chat_server.hpp"

#include <curl/curl.h>
#include <fmt/core.h>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/token_file.hpp>

#include <algorithm>

#include "runtime/http/access_policy.hpp"

namespace troupe::assessment {
namespace {

std::size_t keep_body(char* data, std::size_t /*size*/, std::size_t count, void* target) {
  std::string& text = *static_cast<std::string*>(target);
  if (text.size() + count > 1U << 20U) return 0;
  text.append(data, count);
  return count;
}

int is_stopped(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<std::stop_token*>(stop)->stop_requested() ? 1 : 0;
}

chat_exchange exchange_of(CURL* request, CURLcode code, std::string text) {
  long status = 0;
  curl_off_t retry_after = 0;
  curl_easy_getinfo(request, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(request, CURLINFO_RETRY_AFTER, &retry_after);
  if (status > 200) {
    const bool is_transient = status == 408 || status == 429 || status >= 500;
    const char* const advice =
        status == 401 || status == 403 ? "; check llm.key_file" : "; check llm.url and llm.model";
    return {.problem = {errc::unavailable,
                        fmt::format("the server answered {}{}", status, is_transient ? "" : advice),
                        std::chrono::seconds(std::clamp<curl_off_t>(retry_after, 0, 86'400))},
            .is_transient = is_transient,
            .is_free = true};
  }
  if (code == CURLE_OK) return {.body = std::move(text)};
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
                     .is_loopback = http::is_loopback_host(http::host_name_of(host))};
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
  curl_slist* lines =
      curl_slist_append(curl_slist_append(nullptr, "Content-Type: application/json"), "Expect:");
  if (!server.key.empty())
    lines = curl_slist_append(lines, concat({"Authorization: Bearer ", server.key}).c_str());
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(lines,
                                                                            &curl_slist_free_all);
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(curl_easy_init(),
                                                                   &curl_easy_cleanup);
  CURL* const request = handle.get();
  if (request == nullptr)
    return {.problem = {errc::internal, "libcurl cannot start"}, .is_free = true};
  std::string text;
  curl_easy_setopt(request, CURLOPT_URL, server.url.c_str());
  curl_easy_setopt(request, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(request, CURLOPT_POSTFIELDS, content.c_str());
  curl_easy_setopt(request, CURLOPT_TIMEOUT_MS,
                   std::max<long>(1, timeout / std::chrono::milliseconds(1)));
  curl_easy_setopt(request, CURLOPT_NOSIGNAL, 1L);
  // A proxy from the environment would get the key in plain text.
  if (server.is_loopback) curl_easy_setopt(request, CURLOPT_PROXY, "");
  curl_easy_setopt(request, CURLOPT_WRITEFUNCTION, &keep_body);
  curl_easy_setopt(request, CURLOPT_WRITEDATA, &text);
  curl_easy_setopt(request, CURLOPT_XFERINFOFUNCTION, &is_stopped);
  curl_easy_setopt(request, CURLOPT_XFERINFODATA, &stop);
  curl_easy_setopt(request, CURLOPT_NOPROGRESS, 0L);
  const CURLcode code = curl_easy_perform(request);
  return exchange_of(request, code, std::move(text));
}

}  // namespace troupe::assessment
