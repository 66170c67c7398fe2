#pragma once

#include <optional>
#include <string>

#include "actors/apps/packets/service.hpp"
#include "actors/apps/packets/tcp_stream.hpp"

namespace troupe::ingest {

/// Identifies a service, whose traffic becomes one group.
struct service_key {
  transport l4 = transport::none;
  std::uint16_t number = 0;  // the server's port, an IP or PPP protocol, or an EtherType
  std::string channel = {};  // replaces the number on device links: "ATT 0x000e"
  std::string tunnels = {};

  friend auto operator<=>(const service_key&, const service_key&) = default;
};

/// A packet whose layers were opened: its flow and its innermost payload.
struct decoded_packet {
  service_key service;  // without the port, because the server is not known yet
  endpoint source;
  endpoint destination;
  byte_view payload;             // as captured; for SCTP, the chunks
  std::uint32_t wire_bytes = 0;  // length of the payload on the wire
  byte_view tcp_header = {};     // its first 20 bytes
  byte_view usb_setup = {};      // a message of its own, before the payload
  packet_origin origin = {};
  bool lacks_fragments = false;  // The missing part of the payload was already reported.
  std::optional<bool> source_is_server = {};
  std::string_view tunnel_protocol =
      {};  // set for the outer flow of a tunnel, which has no payload
};

}  // namespace troupe::ingest
