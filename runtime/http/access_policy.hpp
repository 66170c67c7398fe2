#pragma once

#include <troupe/http.hpp>
#include <troupe/options.hpp>

#include <optional>
#include <string>
#include <vector>

#include "runtime/http/tokens.hpp"

namespace troupe::http {

/// Decides from the head of a request whether its client may use a route. There are three checks:
///
/// - `Host` must be an IP address, localhost or one of `http.allowed_hosts`. Otherwise a web site could
///   let its own name point to this node, and its scripts could read the responses (DNS rebinding).
/// - `Origin`, which browsers send, must be the node itself. Otherwise every site could send requests.
/// - The token must have the role that the route needs.
class access_policy {
 public:
  struct decision {
    std::optional<http_response> rejection = {};  // `nullopt` if the request is allowed
    std::string user = {};                        // the name of its token, if it has a known one
  };

  access_policy(const http_section& settings, token_set tokens);

  [[nodiscard]] decision check(const http_request& request, http_access needed) const;

 private:
  [[nodiscard]] bool is_allowed_host(std::string_view name) const;
  [[nodiscard]] bool is_local(const http_request& request) const;

  token_set tokens_;
  std::vector<std::string> allowed_hosts_;
  bool trusts_loopback_;
};

/// The name or address in a Host header, without the port and the brackets of IPv6.
[[nodiscard]] std::string host_name_of(std::string_view header);

/// Whether a name or address always stands for this machine.
[[nodiscard]] bool is_loopback_host(const std::string& name);

}  // namespace troupe::http
