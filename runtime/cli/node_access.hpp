#pragma once

#include <troupe/http.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <string>

#include "runtime/cli/settings.hpp"

// How commands find the node of this user and its token.

namespace troupe::cli {

/// The settings as `troupe node` uses them: HTTP is enabled, and `http.token_file` defaults to
/// $XDG_STATE_HOME/troupe/token or ~/.local/state/troupe/token.
[[nodiscard]] result<options> load_node_settings(const settings_request& request,
                                                 const console& io);

/// Makes these two changes alone.
void make_server(options& settings, const console& io);

/// The default token file if it exists and a node of this user listens at `url` on this machine, else an
/// empty text. If somebody else listens there, it says so on the error stream.
[[nodiscard]] std::string default_token_file_for(const std::string& url, const console& io);

/// Encodes all but letters, digits and the characters in `kept`.
[[nodiscard]] std::string percent_encoded(std::string_view text, std::string_view kept = {});

/// "?name=value&..." with percent-encoding, or nothing.
[[nodiscard]] std::string query_of(const http_fields& parameters);

/// The URL of a node with these settings on `port`: "http://127.0.0.1:8080".
[[nodiscard]] std::string url_of(const http_section& settings, std::uint16_t port);

/// The same for a client on this machine, which uses loopback if the node listens on all addresses.
[[nodiscard]] std::string local_url(http_section settings);

/// Reads the token for the node at `url` from `file`. Without a file, it reads that of
/// `default_token_file_for`, or returns an empty token.
[[nodiscard]] result<std::string> token_for(const std::string& url, const std::string& file,
                                            const console& io);

}  // namespace troupe::cli
