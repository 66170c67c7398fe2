#pragma once

#include <troupe/options.hpp>

#include <optional>

#include "runtime/cluster/cluster_state.hpp"
#include "runtime/net/endpoint.hpp"

namespace troupe::cluster {

using net::endpoint;
using net::parse_endpoint;

/// Where a node listens and whom it joins, as its settings say.
struct node_addresses {
  std::optional<endpoint> listen = {};  // `nullopt` for a cluster of one
  std::vector<endpoint> seeds = {};

  [[nodiscard]] bool is_ipv6() const {
    return listen && listen->host.find(':') != std::string::npos;
  }
};

/// With `cluster.join` alone, a node listens on any free port: on loopback, unless it has TLS and a seed
/// beyond that.
/// Returns `bad_config`, also for an address beyond loopback without TLS.
[[nodiscard]] result<node_addresses> read_addresses(const options& settings);

/// Whether it listens on a fixed port, and has no seed but itself. Only what it remembers then leads it back to its cluster.
[[nodiscard]] bool must_remember_members(const options& settings);

/// `listen` has the port that was bound.
[[nodiscard]] node_identity identity_of(const options& settings,
                                        const std::optional<endpoint>& listen);

/// Returns the addresses of the host, in the preferred family if it has any there. It blocks for DNS.
[[nodiscard]] result<std::vector<endpoint>> resolve_in_family(const endpoint& target,
                                                              bool prefers_ipv6);

/// A name that has no address is returned as it is, so that the attempt to connect reports it. Blocks.
[[nodiscard]] std::vector<std::string> resolve_seeds(const node_addresses& addresses);

}  // namespace troupe::cluster
