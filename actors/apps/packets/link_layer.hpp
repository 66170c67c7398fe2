#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "actors/apps/packets/capture_file.hpp"

namespace troupe::ingest {

/// The content of a link-layer frame.
struct frame {
  /// An EtherType such as 0x0800; values below 0x0600 are an LLC service access point.
  std::uint16_t ether_type = 0;
  byte_view payload;             // as captured; may end with padding
  std::uint32_t wire_bytes = 0;  // length of the payload on the wire
  byte_view source = {};         // MAC address; empty if the link has none
  byte_view destination = {};
  std::uint16_t ppp_protocol = 0;  // set instead of `ether_type` for PPP that carries no IP
  std::string tunnels = {};        // as in `traffic_group`

  /// Removes a header. Returns false if the payload is shorter.
  bool drop(std::size_t size);
  /// Appends a name to `tunnels`. Returns false if tunnels are nested absurdly deep.
  bool enter_tunnel(std::string_view name);
  [[nodiscard]] bool is_ip() const noexcept;
};

/// Tells a person why a frame or packet cannot be parsed.
struct rejection {
  std::string_view reason;
};

inline constexpr rejection too_short{"frame shorter than its headers"};
inline constexpr rejection unsupported_link{"link type that is not supported"};

using frame_result = std::variant<frame, rejection>;

/// Removes the headers of a link that can carry IP, and VLAN tags, PPPoE and MPLS behind them.
/// `outer.payload` begins with the link's header.
[[nodiscard]] frame_result open_frame(std::uint32_t link_type, frame outer);

/// Does the same for a payload whose EtherType a tunnel's header gives.
[[nodiscard]] frame_result open_ether_type(std::uint16_t type, frame inner);

inline constexpr std::uint16_t ether_type_ipv4 = 0x0800;
inline constexpr std::uint16_t ether_type_ipv6 = 0x86dd;
inline constexpr std::uint16_t min_ether_type = 0x0600;  // IEEE 802.3, clause 3.2.6

}  // namespace troupe::ingest
