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
///   The paths of OFREP are also open to `http.ofrep_origins`, and routes that admit them to `http.allowed_origins`.
/// - The token must have the role that the route needs. If it is limited to projects, the route must
///   admit that.
class access_policy {
 public:
  struct decision {
    // `nullopt` if the request goes to its handler. The response to a browser's preflight is here too.
    std::optional<http_response> rejection = {};
    std::string user = {};  // the name of its token, if it has a known one
    http_access role = http_access::anybody;  // These three are those of `http_request`.
    std::vector<std::string> projects = {};
    bool may_write = true;
    std::string shared_origin = {};  // another origin whose pages may read the response
  };

  access_policy(const http_section& settings, token_set tokens);

  /// `route` is null if there is none for the request. That of a preflight is the one that it asks about.
  [[nodiscard]] decision check(const http_request& request, const http_route* route) const;

 private:
  [[nodiscard]] std::string shared_origin_of(const http_request& request,
                                             const http_route* route) const;
  [[nodiscard]] http_access needed_for(const http_route* route) const;
  [[nodiscard]] decision check_token(const http_request& request, const http_route* route) const;
  [[nodiscard]] bool is_allowed_host(std::string_view name) const;
  [[nodiscard]] bool is_local(const http_request& request) const;

  token_set tokens_;
  std::vector<std::string> allowed_hosts_;
  std::vector<std::string> ofrep_origins_;
  std::vector<std::string> allowed_origins_;
  bool trusts_loopback_;
  bool writes_need_operator_;
};

/// Returns an error unless each entry in the value of `key` is written as a browser sends it.
[[nodiscard]] error check_origins(std::string_view key, const std::string& list);

/// The name or address in a Host header, without the port and the brackets of IPv6.
[[nodiscard]] std::string host_name_of(std::string_view header);

/// Whether a name or address always stands for this machine.
[[nodiscard]] bool is_loopback_host(const std::string& name);

}  // namespace troupe::http
