#pragma once

#include <compare>
#include <cstdint>
#include <set>
#include <unordered_map>
#include <utility>

#include <troupe/packets.hpp>
#include "actors/apps/packets/ip_layer.hpp"

namespace troupe::ingest {

struct endpoint {
  address host = no_address;
  std::uint16_t port = 0;

  friend auto operator<=>(const endpoint&, const endpoint&) = default;
};

/// Decides which endpoint of a flow is the server: the one that accepted a handshake; otherwise the
/// one whose port more flows use; otherwise the one whose port is in a range that servers use. Its
/// memory grows with the number of ports and servers.
class service_census {
 public:
  void add_flow(transport l4, std::uint16_t port, std::uint16_t other_port);
  void add_server(transport l4, const endpoint& server) { servers_.emplace(l4, server); }

  /// Returns whether `first`, the endpoint that sent first, is the server.
  [[nodiscard]] bool first_is_server(transport l4, const endpoint& first,
                                     const endpoint& second) const;

 private:
  [[nodiscard]] std::uint32_t flow_count(transport l4, std::uint16_t port) const;

  std::unordered_map<std::uint32_t, std::uint32_t> flows_by_port_;
  std::set<std::pair<transport, endpoint>> servers_;
};

}  // namespace troupe::ingest
