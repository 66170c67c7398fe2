#pragma once

#include <troupe/support/blocking_http.hpp>

#include <string_view>

namespace troupe::http {

/// For the text of an error.
inline constexpr std::string_view secret_rule = "a secret is sent only by TLS, or to loopback";

/// Whether a password, a key or a token may be sent to a host, which may have a port. Each client of Troupe asks this.
[[nodiscard]] inline bool may_send_secret(std::string_view host, bool has_tls) {
  return has_tls || is_loopback(host);
}

}  // namespace troupe::http
