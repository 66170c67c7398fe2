#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::detection {

/// Replaces each %XX by its byte, once. Any other % stays.
[[nodiscard]] inline std::string percent_decoded(std::string_view text) {
  std::string decoded;
  decoded.reserve(text.size());
  while (!text.empty()) {
    std::uint8_t byte = 0;
    const bool is_escape =
        text.size() >= 3 && text.front() == '%' &&
        std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr == text.data() + 3;
    decoded += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? 3 : 1);
  }
  return decoded;
}

/// The parts of "scheme://user@host:port/path?query#fragment". Each may be absent.
struct url_parts {
  explicit url_parts(std::string_view text) {
    text = text.substr(0, text.find('#'));
    const std::size_t scheme_end = text.find("://");
    has_scheme = scheme_end != std::string_view::npos && scheme_end < text.find_first_of("/?");
    if (has_scheme) text.remove_prefix(scheme_end + 3);
    host = text.substr(0, text.find_first_of("/?"));
    path = text.substr(host.size());
    if (has_scheme) host.remove_prefix(host.rfind('@') + 1);
    const std::size_t colon = host.rfind(':');
    if (colon != std::string_view::npos && colon > 0 &&
        (host.find(':') == colon || host[colon - 1] == ']')) {
      port = host.substr(colon + 1);
      host = host.substr(0, colon);
    }
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    if (host.ends_with('.')) host.remove_suffix(1);
  }

  bool has_scheme = false;
  std::string_view host;
  std::string_view port;
  std::string_view path;  // with the query
};

}  // namespace troupe::detection
