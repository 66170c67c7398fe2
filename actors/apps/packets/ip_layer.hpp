#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "actors/apps/packets/address.hpp"
#include "actors/apps/packets/link_layer.hpp"

namespace troupe::ingest {

/// The position of a fragment in its datagram.
struct fragment {
  std::uint32_t id = 0;
  std::uint32_t offset = 0;  // bytes
  bool more_follow = false;
};

/// An IP packet without its header and extension headers.
struct ip_packet {
  address source;
  address destination;
  std::uint8_t protocol = 0;     // IANA number of the payload
  byte_view payload;             // as captured, without link-layer padding
  std::uint32_t wire_bytes = 0;  // length of the payload by the IP header, even if truncated
  std::optional<fragment> part;  // set only for fragments
  bool incomplete = false;       // reassembled, but some fragments are missing
  std::string tunnels;           // as in `traffic_group`
};

/// Parses the IP packet in a frame of type `ether_type_ipv4` or `ether_type_ipv6`.
[[nodiscard]] std::variant<ip_packet, rejection> open_ip(const frame& frame);

/// Returns whether a frame holds an IP packet beyond doubt: its length fits the frame, and in IPv4 its header
/// checksum is right or was left to the network card.
[[nodiscard]] bool holds_valid_ip(const frame_result& opened);

/// Returns the common link type by which a packet `holds_valid_ip`, if there is one.
[[nodiscard]] std::optional<std::uint32_t> guess_link_type(byte_view bytes,
                                                           std::uint32_t wire_bytes);

inline constexpr rejection bad_extensions{
    "IPv6 extension headers that are cut, or more than the limit of 15"};

/// Removes the IPv6 extension headers from the beginning of the payload. Returns false if they are
/// truncated or too many.
[[nodiscard]] bool skip_extensions(ip_packet& packet);

inline constexpr std::uint8_t protocol_tcp = 6;
inline constexpr std::uint8_t protocol_udp = 17;
inline constexpr std::uint8_t protocol_sctp = 132;

}  // namespace troupe::ingest
