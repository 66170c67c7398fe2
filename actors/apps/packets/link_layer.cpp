#include "actors/apps/packets/link_layer.hpp"

#include <algorithm>

#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

constexpr int tags_limit = 8;  // VLAN tags and MPLS labels on one frame
constexpr rejection unknown_protocol{"frame of a network protocol that is not known here"};
constexpr rejection too_deep{"more than 6 tunnels inside one another, which is the limit"};

void limit_length(frame& inner, std::uint32_t length) {
  inner.payload = at_most(inner.payload, length);
  inner.wire_bytes = std::min(inner.wire_bytes, length);
}

frame_result by_ip_version(frame inner) {
  if (inner.payload.empty()) return too_short;
  const unsigned version = inner.payload[0] >> 4U;
  if (version != 4 && version != 6) return rejection{"neither IPv4 nor IPv6 where IP must be"};
  inner.ether_type = version == 4 ? ether_type_ipv4 : ether_type_ipv6;
  return inner;
}

// Parses a header of `header_bytes` that has an EtherType at `type_offset`.
frame_result from_header(frame inner, std::size_t header_bytes, std::size_t type_offset) {
  const auto header = inner.payload;
  if (!inner.drop(header_bytes)) return too_short;
  return open_ether_type(big16(header, type_offset), std::move(inner));
}

frame_result from_ethernet(frame inner) {
  if (inner.payload.size() < 14) return too_short;
  inner.destination = inner.payload.first(6);
  inner.source = inner.payload.subspan(6, 6);
  return from_header(std::move(inner), 14, 12);
}

// Parses from the PPP protocol number on (IANA). If its first byte is odd, the field is compressed
// to this one byte (RFC 1661, section 6.5).
frame_result from_ppp_protocol(frame inner) {
  if (inner.payload.size() < 2) return too_short;
  const bool compressed = (inner.payload[0] & 1U) != 0;
  const auto protocol = compressed ? std::uint16_t{inner.payload[0]} : big16(inner.payload, 0);
  inner.drop(compressed ? 1 : 2);
  if (protocol == 0x21 || protocol == 0x57) return by_ip_version(std::move(inner));
  if ((protocol & 1U) == 0) return rejection{"PPP frame with an impossible protocol number"};
  inner.ether_type = 0;
  inner.ppp_protocol = protocol;
  return inner;
}

frame_result from_ppp(frame inner) {
  if (inner.payload.size() < 2) return too_short;
  // Link type 50 may also carry Cisco HDLC, which begins with 0x0f (unicast) or 0x8f (multicast).
  if ((inner.payload[0] & 0x7fU) == 0x0f) return from_header(std::move(inner), 4, 2);
  if (big16(inner.payload, 0) == 0xff03) inner.drop(2);  // address and control, RFC 1662
  return from_ppp_protocol(std::move(inner));
}

// RFC 2516.
frame_result from_pppoe(frame inner) {
  const auto header = inner.payload;
  if (!inner.drop(6)) return too_short;
  if (!inner.enter_tunnel("PPPoE")) return too_deep;
  // IP has a length of its own, and some devices write a wrong one into this header.
  if (!inner.payload.empty() && inner.payload[0] >= 0x80) limit_length(inner, big16(header, 4));
  return from_ppp_protocol(std::move(inner));
}

bool is_vlan_tag(std::uint16_t ether_type) noexcept {
  return ether_type == 0x8100 || ether_type == 0x88a8 || ether_type == 0x9100;
}

// MPLS does not say what it carries. The first four bits are 4 or 6 for IP, and 0 for the control word of a
// pseudowire (RFC 4385). But without a control word they belong to a MAC address, so more is checked.
frame_result from_mpls_payload(frame inner) {
  const auto bytes = inner.payload;
  if (bytes.size() < 20) return too_short;
  const auto has_ether_type_at = [&](std::size_t offset) {
    const auto type = big16(bytes, offset);
    return type == ether_type_ipv4 || type == ether_type_ipv6 || type == 0x0806 ||
           is_vlan_tag(type);
  };
  const unsigned version = bytes[0] >> 4U;
  const unsigned ip_bytes = version == 4 ? big16(bytes, 2) : big16(bytes, 4) + 40U;
  if ((version == 4 || version == 6) && (ip_bytes == inner.wire_bytes || !has_ether_type_at(12)))
    return by_ip_version(std::move(inner));
  if (big16(bytes, 0) == 0 && !is_vlan_tag(big16(bytes, 12)) &&
      (has_ether_type_at(16) || !has_ether_type_at(12)))
    inner.drop(4);
  if (!inner.enter_tunnel("MPLS pseudowire")) return too_deep;
  return from_ethernet(std::move(inner));
}

frame_result from_mpls(frame inner) {
  for (int label = 0; label < tags_limit; ++label) {
    const auto entry = inner.payload;
    if (!inner.drop(4)) return too_short;
    if ((entry[2] & 1U) != 0) return from_mpls_payload(std::move(inner));
  }
  return rejection{"more than 8 MPLS labels, which is the limit"};
}

// IEEE 802.2: the destination service access point takes the place of an EtherType.
frame_result from_llc(frame inner) {
  if (inner.payload.empty()) return too_short;
  inner.ether_type = inner.payload[0];
  constexpr std::size_t snap_header_bytes = 8;
  const bool has_ether_type =
      inner.ether_type == 0xaa && inner.payload.size() >= snap_header_bytes &&
      load(inner.payload.subspan(3), 3, false) == 0 && big16(inner.payload, 6) >= min_ether_type;
  if (has_ether_type) {
    inner.ether_type = big16(inner.payload, 6);
    inner.drop(snap_header_bytes);
  }
  return inner;
}

frame_result from_cooked(frame inner, std::size_t header_bytes, std::size_t protocol_offset) {
  const auto header = inner.payload;
  if (!inner.drop(header_bytes)) return too_short;
  constexpr std::uint16_t linux_llc = 4;
  const auto type = big16(header, protocol_offset);
  if (type == linux_llc) return from_llc(std::move(inner));
  if (type < min_ether_type) return unknown_protocol;
  return open_ether_type(type, std::move(inner));
}

// The header is the address family, in the byte order of the capturing machine (link type 0) or in
// big endian (108). The number for IPv6 depends on the operating system.
frame_result from_loopback(frame inner) {
  if (inner.payload.size() < 4) return too_short;
  const auto family = std::min(little32(inner.payload, 0), big32(inner.payload, 0));
  inner.drop(4);
  const bool ipv6 = family == 10 || family == 24 || family == 28 || family == 30;
  if (family != 2 && !ipv6) return unknown_protocol;
  inner.ether_type = ipv6 ? ether_type_ipv6 : ether_type_ipv4;
  return inner;
}

// IEEE 802.11-2020, section 9.3.2.1. Some drivers pad the header to a multiple of four bytes.
frame_result from_wifi(frame inner, bool is_padded) {
  const auto header = inner.payload;
  if (header.size() < 2) return too_short;
  if ((header[0] & 0x4cU) != 0x08) return rejection{"802.11 frame without data, such as a beacon"};
  if ((header[1] & 0x40U) != 0)
    return rejection{"encrypted 802.11 frame; decrypt it with airdecap-ng"};
  const bool to_access_point = (header[1] & 1U) != 0;
  const bool from_access_point = (header[1] & 2U) != 0;
  const bool has_qos = (header[0] & 0x80U) != 0;
  const std::size_t qos_offset = to_access_point && from_access_point ? 30 : 24;
  std::size_t size = qos_offset;
  if (has_qos) size += (header[1] & 0x80U) != 0 ? 6U : 2U;
  if (!inner.drop(is_padded ? (size + 3) / 4 * 4 : size)) return too_short;
  if ((has_qos && (header[qos_offset] & 0x80U) != 0) || (header[22] & 15U) != 0)
    return rejection{"802.11 aggregate (A-MSDU) or fragment"};
  constexpr std::size_t destination_offsets[] = {4, 16, 4, 16};  // by the two bits of direction
  constexpr std::size_t source_offsets[] = {10, 10, 16, 24};
  inner.destination = header.subspan(destination_offsets[header[1] & 3U], 6);
  inner.source = header.subspan(source_offsets[header[1] & 3U], 6);
  auto opened = from_llc(std::move(inner));
  const auto* content = std::get_if<frame>(&opened);
  return content != nullptr && content->ether_type >= min_ether_type
             ? open_ether_type(content->ether_type, *content)
             : opened;
}

// https://www.radiotap.org. Only the flags matter. They follow the presence words and the timer.
frame_result from_radiotap(frame inner) {
  if (inner.payload.size() < 8) return too_short;
  const auto header = at_most(inner.payload, little16(inner.payload, 2));
  if (header.size() < 8) return too_short;
  std::size_t offset = 8;
  while (offset <= header.size() && (header[offset - 1] & 0x80U) != 0) offset += 4;
  if ((header[4] & 1U) != 0) offset = (offset + 7) / 8 * 8 + 8;
  const unsigned flags = (header[4] & 2U) != 0 && offset < header.size() ? header[offset] : 0U;
  inner.drop(header.size());
  if ((flags & 0x40U) != 0) return rejection{"802.11 frame with a wrong checksum"};
  const bool ends_with_checksum = (flags & 0x10U) != 0;
  if (ends_with_checksum && inner.wire_bytes >= 4) limit_length(inner, inner.wire_bytes - 4);
  return from_wifi(std::move(inner), (flags & 0x20U) != 0);
}

frame_result from_ppi(frame inner) {
  const auto header = inner.payload;
  if (header.size() < 8 || !inner.drop(little16(header, 2))) return too_short;
  const auto link_type = little32(header, 4);
  if (link_type == link_ppi) return rejection{"more than one PPI header, which is the limit"};
  return open_frame(link_type, std::move(inner));
}

}  // namespace

bool frame::drop(std::size_t size) {
  if (payload.size() < size) return false;
  payload = payload.subspan(size);
  wire_bytes -= std::min(wire_bytes, static_cast<std::uint32_t>(size));
  return true;
}

bool frame::enter_tunnel(std::string_view name) {
  constexpr int tunnels_limit = 6;
  tunnels.append(tunnels.empty() ? "" : " / ").append(name);
  return std::ranges::count(tunnels, '/') < tunnels_limit;
}

bool frame::is_ip() const noexcept {
  return ether_type == ether_type_ipv4 || ether_type == ether_type_ipv6;
}

frame_result open_ether_type(std::uint16_t type, frame inner) {
  for (int tag = 1; is_vlan_tag(type); ++tag) {
    if (tag == tags_limit) return rejection{"more than 7 VLAN tags, which is the limit"};
    if (inner.payload.size() < 4) return too_short;
    type = big16(inner.payload, 2);
    inner.drop(4);
  }
  if (type < min_ether_type) {  // In IEEE 802.3 the field is a length.
    limit_length(inner, type);
    return from_llc(std::move(inner));
  }
  if (type == 0x8847 || type == 0x8848) return from_mpls(std::move(inner));
  if (type == 0x8864) return from_pppoe(std::move(inner));
  inner.ether_type = type;
  return inner;
}

frame_result open_frame(std::uint32_t link_type, frame outer) {
  switch (link_type) {
    case link_ethernet: return from_ethernet(std::move(outer));
    case link_null:
    case link_loop: return from_loopback(std::move(outer));
    case link_ppp:
    case link_ppp_hdlc: return from_ppp(std::move(outer));
    case link_pppoe: return from_pppoe(std::move(outer));
    case link_cisco_hdlc: return from_header(std::move(outer), 4, 2);
    case link_cooked: return from_cooked(std::move(outer), 16, 14);
    case link_cooked2: return from_cooked(std::move(outer), 20, 0);
    case link_wifi: return from_wifi(std::move(outer), false);
    case link_radiotap: return from_radiotap(std::move(outer));
    case link_ppi: return from_ppi(std::move(outer));
    case link_raw_12:
    case link_raw_14:
    case link_raw:
    case link_ipv4:
    case link_ipv6: return by_ip_version(std::move(outer));
    default: return unsupported_link;
  }
}

}  // namespace troupe::ingest
