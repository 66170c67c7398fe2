#include "runtime/http/access_policy.hpp"

#include <troupe/support/blocking_http.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <sstream>
#include <utility>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/responses.hpp"

namespace troupe::http {
namespace {

// Only HTTP/1.0 may leave out the header, and no browser does.
std::string_view host_of(const http_request& request) {
  return request.header("Host").value_or("localhost");
}

// Both schemes count, because a proxy in front of the node may end TLS.
bool is_same_origin(std::string_view origin, std::string_view host) {
  return equal_ignoring_case(origin, concat({"http://", host})) ||
         equal_ignoring_case(origin, concat({"https://", host}));
}

// Requests for images and frames have no Origin, but browsers mark them (W3C Fetch Metadata). A link
// that the user follows is allowed.
bool is_from_foreign_page(const http_request& request) {
  if (const auto origin = request.header("Origin"))
    return !is_same_origin(*origin, host_of(request));
  const auto site = request.header("Sec-Fetch-Site");
  return (site == "cross-site" || site == "same-site") &&
         request.header("Sec-Fetch-Dest") != "document";
}

http_response unauthorized(std::string text) {
  return rejection(401, std::move(text), {{"WWW-Authenticate", "Bearer"}});
}

}  // namespace

std::string host_name_of(std::string_view header) {
  if (header.starts_with('[')) return std::string(header.substr(1, header.find(']') - 1));
  return std::string(header.substr(0, header.find(':')));
}

bool is_loopback_host(const std::string& name) {
  return equal_ignoring_case(name, "localhost") || kind_of_address(name) == address_kind::loopback;
}

bool is_loopback(std::string_view host) {
  return is_loopback_host(std::string(host)) || is_loopback_host(host_name_of(host));
}

access_policy::access_policy(const http_section& settings, token_set tokens)
    : tokens_(std::move(tokens)),
      allowed_hosts_{"localhost"},
      trusts_loopback_(settings.trust_loopback && is_loopback_host(settings.address)) {
  std::istringstream list(settings.allowed_hosts);
  for (std::string entry; std::getline(list, entry, ',');) {
    allowed_hosts_.push_back(host_name_of(trimmed(entry)));
  }
}

bool access_policy::is_allowed_host(std::string_view name) const {
  return kind_of_address(std::string(name)) != address_kind::invalid ||
         std::ranges::any_of(allowed_hosts_, [&](const std::string& allowed) {
           return allowed == "*" || equal_ignoring_case(allowed, name);
         });
}

// A proxy connects from this machine as well, but on behalf of others.
bool access_policy::is_local(const http_request& request) const {
  return trusts_loopback_ && is_loopback_host(host_name_of(host_of(request))) &&
         !request.header("Forwarded") && !request.header("X-Forwarded-For");
}

access_policy::decision access_policy::check(const http_request& request,
                                             http_access needed) const {
  if (!is_allowed_host(host_name_of(host_of(request)))) {
    return {rejection(403,
                      "the name in the Host header is not in http.allowed_hosts; add it there, "
                      "or use the node's IP address")};
  }
  if (is_from_foreign_page(request)) {
    return {rejection(403, "pages of other origins may not send requests to this node")};
  }
  if (needed == http_access::anybody) return {};
  const auto credentials = request.header("Authorization");
  if (needed == http_access::local && is_local(request)) return {};
  if (tokens_.size() == 0) return {unauthorized("this node has no tokens; set http.token_file")};
  if (!credentials) {
    return {
        unauthorized("send a token as `Authorization: Bearer TOKEN`; the node's log names the "
                     "file that has one")};
  }
  const auto* owner = tokens_.find(*credentials);
  if (owner == nullptr) {
    return {unauthorized("the token is not known; a new one counts after the node was reloaded")};
  }
  if (owner->role >= needed) return {.user = owner->name};
  return {rejection(403, concat({"this path needs the role ", to_string(needed),
                                 ", and the token has ", to_string(owner->role)})),
          owner->name};
}

}  // namespace troupe::http
