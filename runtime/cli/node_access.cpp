#include "runtime/cli/node_access.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/http_get.hpp>
#include <troupe/support/text.hpp>

#include <cctype>

#include "runtime/cli/own_node.hpp"
#include "runtime/http/access_policy.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/shared/state_folder.hpp"

namespace troupe::cli {
namespace {

// Empty if the process has no home.
std::string default_token_file(const console& io) {
  const auto value_of = [&](const char* variable) -> std::string_view {
    const auto found = io.environment.find(variable);
    return found != io.environment.end() ? std::string_view(found->second) : "";
  };
  const std::filesystem::path folder = state_folder(value_of("XDG_STATE_HOME"), value_of("HOME"));
  return folder.empty() ? folder : folder / "token";
}

}  // namespace

std::string default_token_file_for(const std::string& url, const console& io) {
  const auto file = default_token_file(io);
  std::error_code unreadable;
  const bool is_local = http::is_loopback_host(http::host_name_of(http::host_in_url(url)));
  if (!is_local || !std::filesystem::exists(file, unreadable)) return {};
  const port_holder holder = holder_of_port(url);
  if (holder == port_holder::stranger && !http::has_credentials(url)) {
    console writable = io;
    print_error(writable, "no node of yours listens at " + url +
                              ", so your token is not sent; --token-file names one that is");
  }
  return holder == port_holder::own_node ? file : std::string();
}

result<options> load_node_settings(const settings_request& request, const console& io) {
  auto loaded = load_settings(request, io);
  if (!loaded) return loaded.error();
  make_server(loaded->values, io);
  return std::move(loaded->values);
}

void make_server(options& settings, const console& io) {
  settings.http.enabled = true;
  if (settings.http.token_file.empty()) settings.http.token_file = default_token_file(io);
}

std::string percent_encoded(std::string_view text, std::string_view kept) {
  std::string out;
  for (const std::uint8_t byte : as_bytes(text)) {
    if (std::isalnum(byte) != 0 || kept.find(static_cast<char>(byte)) != std::string_view::npos) {
      out += static_cast<char>(byte);
    } else {
      append_hex(out += '%', byte);
    }
  }
  return out;
}

std::string query_of(const http_fields& parameters) {
  const std::string query = join(parameters, "&", [](const auto& field) {
    return concat({percent_encoded(field.first), "=", percent_encoded(field.second)});
  });
  return concat({query.empty() ? "" : "?", query});
}

std::string url_of(const http_section& settings, std::uint16_t port) {
  return (settings.certificate_file.empty() ? "http://" : "https://") +
         http::format_address(settings.address, port);
}

std::string local_url(http_section settings) {
  if (settings.address == "0.0.0.0") settings.address = "127.0.0.1";
  if (settings.address == "::") settings.address = "::1";
  return url_of(settings, settings.port);
}

result<std::string> token_for(const std::string& url, const std::string& file, const console& io) {
  const auto chosen = file.empty() ? default_token_file_for(url, io) : file;
  if (chosen.empty()) return std::string();
  return http::read_token(chosen, "--token-file");
}

}  // namespace troupe::cli
