#include "runtime/http/access_policy.hpp"

#include <troupe/support/blocking_http.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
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

bool marks_proxy(std::string_view header_name) {
  constexpr std::string_view family = "X-Forwarded-";
  return equal_ignoring_case(header_name, "Forwarded") || equal_ignoring_case(header_name, "Via") ||
         equal_ignoring_case(header_name, "X-Real-IP") ||
         equal_ignoring_case(header_name.substr(0, family.size()), family);
}

http_response unauthorized(std::string text) {
  return rejection(401, std::move(text), {{"WWW-Authenticate", "Bearer"}});
}

// A browser asks without the token whether it may send the request (Fetch, "CORS-preflight fetch").
http_response preflight(const http_request& request, const http_route* route) {
  const std::string method = route != nullptr ? route->method : "POST";
  const std::string names(request.header("Access-Control-Request-Headers").value_or(""));
  http_response out{
      .status = 204,
      .headers = {{"Access-Control-Allow-Methods", method}, {"Access-Control-Max-Age", "600"}}};
  if (!names.empty()) out.headers.emplace_back("Access-Control-Allow-Headers", names);
  return out;
}

std::vector<std::string> origins_in(const std::string& list) {
  std::vector<std::string> origins;
  std::istringstream entries(list);
  for (std::string entry; std::getline(entries, entry, ',');) {
    if (!trimmed(entry).empty()) origins.emplace_back(trimmed(entry));
  }
  return origins;
}

// Browsers send no path, no port that is the scheme's default, and names only in ASCII.
bool is_origin(std::string_view text) {
  const std::size_t end = text.find("://");
  if (end == 0 || end == std::string_view::npos) return false;
  const std::string_view scheme = text.substr(0, end);
  const std::string_view host = text.substr(end + 3);
  const auto is_allowed = [](unsigned char letter) {
    return letter < 128 &&
           (std::isalnum(letter) != 0 ||
            std::string_view("-._:[]").find(static_cast<char>(letter)) != std::string_view::npos);
  };
  return !host.empty() && std::ranges::all_of(scheme, is_allowed) &&
         std::ranges::all_of(host, is_allowed) &&
         !(equal_ignoring_case(scheme, "http") && host.ends_with(":80")) &&
         !(equal_ignoring_case(scheme, "https") && host.ends_with(":443"));
}

}  // namespace

error check_origins(std::string_view key, const std::string& list) {
  for (const std::string& origin : origins_in(list)) {
    if (is_origin(origin)) continue;
    return {errc::bad_config,
            concat({key, ": '", origin,
                    "' is no origin as a browser sends it; write https://shop.example.org or "
                    "http://localhost:3000, without a path, a * or the default port"})};
  }
  return {};
}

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
      ofrep_origins_(origins_in(settings.ofrep_origins)),
      allowed_origins_(origins_in(settings.allowed_origins)),
      trusts_loopback_(settings.trust_loopback && is_loopback_host(settings.address)),
      writes_need_operator_(settings.writes_need_operator) {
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
         std::ranges::none_of(request.headers,
                              [](const auto& header) { return marks_proxy(header.first); });
}

std::string access_policy::shared_origin_of(const http_request& request,
                                            const http_route* route) const {
  const bool is_ofrep = (route != nullptr ? route->path : request.path).starts_with("/ofrep/");
  const std::vector<std::string>& origins = is_ofrep ? ofrep_origins_ : allowed_origins_;
  if (origins.empty() || !(is_ofrep || (route != nullptr && route->admits_origins))) return {};
  const std::string_view origin = request.header("Origin").value_or("");
  const bool is_listed = std::ranges::any_of(
      origins, [&](const std::string& listed) { return equal_ignoring_case(listed, origin); });
  return std::string(is_listed ? origin : "");
}

// Strangers do not learn which paths there are either.
http_access access_policy::needed_for(const http_route* route) const {
  if (route == nullptr) return http_access::local;
  const bool is_raised = writes_need_operator_ && route->method != "GET" && !route->admits_readers;
  return is_raised ? std::max(route->access, http_access::operator_) : route->access;
}

access_policy::decision access_policy::check_token(const http_request& request,
                                                   const http_route* route) const {
  const http_access needed = needed_for(route);
  const auto credentials = request.header("Authorization");
  const token_owner* owner = credentials ? tokens_.find(*credentials) : nullptr;
  const bool is_open =
      needed == http_access::anybody || (needed == http_access::local && is_local(request));
  if (owner == nullptr && is_open) {
    if (request.header("Troupe-Priority") == "urgent")  // Such a request displaces others.
      return {unauthorized("the priority urgent needs a known token; send one")};
    return {.may_write = !writes_need_operator_};
  }
  if (tokens_.size() == 0) return {unauthorized("this node has no tokens; set http.token_file")};
  if (!credentials) {
    return {
        unauthorized("send a token as `Authorization: Bearer TOKEN`; the node's log names the "
                     "file that has one")};
  }
  if (owner == nullptr) {
    return {unauthorized("the token is not known; a new one counts after the node was reloaded")};
  }
  if (owner->role < needed) {
    return {rejection(403, concat({"this path needs the role ", to_string(needed),
                                   ", and the token has ", to_string(owner->role)})),
            owner->name};
  }
  if (!owner->projects.empty() && needed != http_access::anybody && route != nullptr &&
      !route->admits_limited_tokens) {
    return {rejection(403, "the token is limited to projects, and this path needs one that is not"),
            owner->name};
  }
  return {.user = owner->name,
          .role = owner->role,
          .projects = owner->projects,
          .may_write = !writes_need_operator_ || owner->role >= http_access::operator_};
}

access_policy::decision access_policy::check(const http_request& request,
                                             const http_route* route) const {
  if (!is_allowed_host(host_name_of(host_of(request)))) {
    return {rejection(403,
                      "the name in the Host header is not in http.allowed_hosts; add it there, "
                      "or use the node's IP address")};
  }
  std::string origin = shared_origin_of(request, route);
  if (origin.empty() && is_from_foreign_page(request)) {
    return {rejection(403,
                      "pages of other origins may not send requests to this node, except those in "
                      "http.ofrep_origins to /ofrep, and those in http.allowed_origins to a "
                      "service, with its exact path and method")};
  }
  const bool is_options = request.method == std::string_view("OPTIONS");
  decision out = !origin.empty() && is_options ? decision{preflight(request, route)}
                                               : check_token(request, is_options ? nullptr : route);
  out.shared_origin = std::move(origin);
  return out;
}

}  // namespace troupe::http
