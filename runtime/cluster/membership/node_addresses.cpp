#include "runtime/cluster/membership/node_addresses.hpp"

#include <troupe/support/text.hpp>

#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "runtime/http/access_policy.hpp"

namespace troupe::cluster {
namespace {

result<endpoint> read_endpoint(bool has_tls, std::string_view key, std::string_view text) {
  auto parsed = parse_endpoint(trimmed(text));
  if (!parsed) return error{errc::bad_config, concat({key, ": ", parsed.error().text})};
  if (has_tls || !parsed->is_numeric() || http::is_loopback_host(parsed->host)) return parsed;
  return error{errc::bad_config,
               concat({key, ": ", text,
                       " is beyond loopback, which needs cluster.certificate_file, "
                       "cluster.key_file and cluster.ca_file; `troupe cluster certs` makes them"})};
}

}  // namespace

result<node_addresses> read_addresses(const options& settings) {
  const auto& section = settings.cluster;
  node_addresses out;
  if (!section.enabled()) return out;
  if (!is_member_name(settings.node.name)) {
    return error{
        errc::bad_config,
        "node.name: in a cluster it begins with a letter or digit, and has only these and -_.:"};
  }
  const bool has_tls = !section.certificate_file.empty();
  const auto read = std::bind_front(read_endpoint, has_tls);
  std::istringstream list(section.join);
  for (std::string text; std::getline(list, text, ',');) {
    const auto seed = read("cluster.join", text);
    if (!seed) return seed.error();
    out.seeds.push_back(*seed);
  }
  const bool has_remote_seeds =
      has_tls && !std::ranges::all_of(out.seeds, http::is_loopback_host, &endpoint::host);
  const std::string any_port = has_remote_seeds ? "0.0.0.0:0" : "127.0.0.1:0";
  auto listen = read("cluster.listen", section.listen.empty() ? any_port : section.listen);
  if (!listen) return listen.error();
  if (listen->host == "localhost") listen->host = "127.0.0.1";
  if (!listen->is_numeric()) {
    return error{errc::bad_config,
                 "cluster.listen needs an IP address, such as 0.0.0.0:7000; a DNS name belongs in "
                 "cluster.advertise"};
  }
  out.listen = *listen;
  if (!section.advertise.empty()) {
    if (const auto advertised = read("cluster.advertise", section.advertise); !advertised)
      return advertised.error();
  }
  return out;
}

bool must_remember_members(const options& settings) {
  const result<node_addresses> addresses = read_addresses(settings);
  if (!addresses || !addresses->listen || addresses->listen->port == 0) return false;
  const endpoint& listen = *addresses->listen;
  const std::string advertised = identity_of(settings, listen).address;
  return std::ranges::all_of(addresses->seeds, [&](const endpoint& seed) {
    return seed == listen || seed.text() == advertised ||
           (seed.host == "localhost" && seed.port == listen.port);
  });
}

node_identity identity_of(const options& settings, const std::optional<endpoint>& listen) {
  if (!listen) return {settings.node.name, {}, TROUPE_VERSION};
  auto address = settings.cluster.advertise.empty()
                     ? *listen
                     : *parse_endpoint(trimmed(settings.cluster.advertise));
  if (address.port == 0) address.port = listen->port;
  if (address.host == "0.0.0.0" || address.host == "::") {
    std::array<char, 256> host{};
    ::gethostname(host.data(), host.size() - 1);
    address.host = host.data();
  }
  // A name begins with a letter or digit, and 0::1 is the same address as ::1.
  const auto default_name = concat(
      {address.host.starts_with(':') ? "0" : "", address.host, ":", std::to_string(address.port)});
  return {settings.node.name == node_section().name ? default_name : settings.node.name,
          address.text(), TROUPE_VERSION};
}

result<std::vector<endpoint>> resolve_in_family(const endpoint& target, bool prefers_ipv6) {
  result<std::vector<endpoint>> found = net::resolve(target);
  const auto is_of_other_family = [prefers_ipv6](const endpoint& address) {
    return (address.host.find(':') != std::string::npos) != prefers_ipv6;
  };
  if (found && !std::ranges::all_of(*found, is_of_other_family))
    std::erase_if(*found, is_of_other_family);
  return found;
}

std::vector<std::string> resolve_seeds(const node_addresses& addresses) {
  std::vector<std::string> out;
  for (const auto& seed : addresses.seeds) {
    const auto found = resolve_in_family(seed, addresses.is_ipv6());
    for (const auto& address : found ? *found : std::vector{seed}) out.push_back(address.text());
  }
  return out;
}

}  // namespace troupe::cluster
