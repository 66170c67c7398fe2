#pragma once

#include <optional>

#include "actors/apps/packets/ip_layer.hpp"

namespace troupe::ingest {

// Both functions return `nullopt` for anything that carries no frame, such as the control messages of a
// tunnel. Such packets are then analysed as they are. The name of a tunnel includes its identifier only where
// both directions have the same one; otherwise requests and responses would be in different groups.

/// Opens IP in IP, GRE, ERSPAN, EtherIP, MPLS in IP and L2TPv3.
[[nodiscard]] std::optional<frame> open_ip_tunnel(const ip_packet& packet);

struct udp_tunnel {
  frame inner;
  std::string_view protocol;  // the name of the outer flow
  bool source_is_server = false;
};

/// Opens VXLAN, Geneve, GTP-U, L2TP, Teredo, and GRE and MPLS in UDP. On other ports than the registered ones,
/// the tunnel must carry a valid IP packet.
[[nodiscard]] std::optional<udp_tunnel> open_udp_tunnel(const frame& datagram,
                                                        std::uint16_t source_port,
                                                        std::uint16_t destination_port);

/// Removes an Authentication Header (RFC 4302), if the packet has one.
void skip_authentication(ip_packet& packet);

}  // namespace troupe::ingest
