#include "runtime/apps/assessment/chat_server.hpp"

#include <fmt/core.h>
#include <troupe/support/blocking_http.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>

#include <curl/curl.h>

#include <algorithm>
#include <cctype>
#include <fstream>

#include "messages/codecs/percent.hpp"
#include "runtime/shared/secret_rule.hpp"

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

// Local servers take keys of any length, so this is less strict than `http::read_token`.
result<std::string> read_key(const std::string& file) {
  std::ifstream stream(file, std::ios::binary);
  std::string content(4096, '\0');
  stream.read(content.data(), std::ssize(content));
  if (stream.bad() || (stream.fail() && !stream.eof()))
    return error{errc::bad_config, concat({"llm.key_file: ", file, " cannot be read"})};
  content.resize(static_cast<std::size_t>(stream.gcount()));
  const std::string_view key = trimmed(content);
  const auto is_visible = [](char c) { return is_printable(c) && c != ' '; };
  if (stream.eof() && !key.empty() && key.size() <= 1024 && std::ranges::all_of(key, is_visible))
    return std::string(key);
  return error{
      errc::bad_config,
      concat({"llm.key_file: ", file, " must hold one key of 1 to 1024 visible ASCII characters"})};
}

// The HTTP client takes a query as plain text, and encodes it again.
std::string unescaped(std::string_view text) { return codecs::decode_percent_leniently(text, ' '); }

http_fields query_in(std::string_view url) {
  http_fields query;
  for (std::size_t mark = url.find('?'); mark != std::string_view::npos; mark = url.find('&')) {
    url.remove_prefix(mark + 1);
    const std::string_view part = url.substr(0, url.find('&'));
    const std::string_view name = part.substr(0, part.find('='));
    if (!name.empty())
      query.emplace_back(unescaped(name),
                         unescaped(part.substr(std::min(name.size() + 1, part.size()))));
  }
  return query;
}

// Settings are shown and logged.
bool may_be_secret(std::string name) {
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return std::ranges::any_of(
      std::array{"key", "token", "secret", "pass", "sig", "auth", "code"},
      [&](const char* word) { return name.find(word) != std::string::npos; });
}

const char* advice_on_status(int status) {
  if (status == 401 || status == 403) return "; check llm.key_file";
  if (status == 400 || status == 422) return "; it rejects the request, which --show-prompt prints";
  return "; check llm.url and llm.model";
}

std::string details_of(const chat_rejection& rejection) {
  const std::string& code = rejection.code;
  if (rejection.parameter.empty()) return code.empty() ? "" : concat({" (", code, ")"});
  return concat({" (", code, code.empty() ? "" : ", ", "parameter ", rejection.parameter, ")"});
}

}  // namespace

result<chat_server> chat_server_of(const llm_settings& settings) {
  const std::string& url = settings.url;
  const std::string host = http::host_in_url(url);
  const bool is_plain = url.starts_with("http://");
  if (host.empty() || (!is_plain && !url.starts_with("https://")))
    return error{errc::bad_config, "llm.url: expected an address such as http://127.0.0.1:8081/v1"};
  const http_fields query = query_in(url);
  if (http::has_credentials(url) || url.find('#') != std::string::npos ||
      std::ranges::any_of(query, may_be_secret, &http_fields::value_type::first)) {
    return error{errc::bad_config,
                 "llm.url: it must have no user, password, key or fragment; use llm.key_file"};
  }
  if (!settings.ca_file.empty() && !std::ifstream(settings.ca_file))
    return error{errc::bad_config, concat({"llm.ca_file: ", settings.ca_file, " cannot be read"})};
  chat_server server{
      .url = url.substr(0, url.find('?')), .ca_file = settings.ca_file, .query = query};
  server.url.erase(server.url.find_last_not_of('/') + 1);
  if (server.url.ends_with(completions_path))
    server.url.resize(server.url.size() - completions_path.size());
  if (!http::may_send_secret(host, !is_plain) &&
      (settings.send_payload || !settings.key_file.empty()))
    return error{errc::bad_config,
                 "llm.url: a key or payload leaves this machine only over https://"};
  if (settings.key_file.empty()) return server;
  const auto key = read_key(settings.key_file);
  if (!key) return key.error();
  server.key = *key;
  return server;
}

http_client add_chat_server(group& services, const chat_server& server) {
  http_fields headers{{"Content-Type", "application/json"}};
  // The addresses of Azure's deployments have this parameter, and take the key in a header of their own.
  const bool is_azure =
      std::ranges::count(server.query, "api-version", &http_fields::value_type::first) > 0;
  if (!server.key.empty())
    headers.emplace_back(is_azure ? "api-key" : "Authorization",
                         concat({is_azure ? "" : "Bearer ", server.key}));
  return add_http_client(services, "llm_server",
                         {.url = server.url,
                          .headers = std::move(headers),
                          .ca_file = server.ca_file,
                          .max_response_bytes = 1U << 20U,
                          .passes_trace = false,
                          .fails_by_status = false,
                          .service = {.breaker = {.enabled = false}}});
}

http_request chat_post(const chat_server& server, std::string content) {
  return {.method = "POST",
          .path = std::string(completions_path),
          .parameters = server.query,
          .body = std::move(content)};
}

chat_exchange exchange_of(const chat_server& server, result<http_response> response) {
  if (!response) return failed_exchange(std::move(response).error());
  const int status = response->status;
  if (status == 200) return {.body = std::move(response->body)};
  const bool is_transient = status == 408 || status == 429 || status >= 500;
  const chat_rejection rejection = read_chat_rejection(response->body);
  const std::string details = details_of(rejection);
  return {.problem = {errc::unavailable,
                      fmt::format("the server answered {}{}{}", status,
                                  server.has_key_in(details) ? "" : details,
                                  is_transient ? "" : advice_on_status(status)),
                      response->retry_after},
          .is_transient = is_transient,
          .is_free = true,
          .rejection = status == 400 || status == 422 ? std::optional(rejection) : std::nullopt};
}

}  // namespace troupe::assessment
