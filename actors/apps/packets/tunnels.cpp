#include "actors/apps/packets/tunnels.hpp"

#include <troupe/support/text.hpp>

#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

// EtherTypes by which tunnels say what they carry. They have no number for "IP of either version".
constexpr std::uint16_t carries_ethernet = 0x6558;
constexpr std::uint16_t carries_ppp = 0x880b;
constexpr std::uint16_t carries_mpls = 0x8847;
constexpr std::uint16_t carries_ip = ether_type_ipv4;

constexpr std::size_t min_tunnel_bytes = 12;  // Every parser below may read this many.

struct tunnel_header {
  std::string name;
  std::size_t size = 0;
  std::uint16_t carries = 0;
};

using parsed_header = std::optional<tunnel_header>;

std::string numbered(std::string_view name, std::uint32_t number) {
  return concat({name, " ", std::to_string(number)});
}

std::optional<frame> open_payload(const frame& outer, const parsed_header& header) {
  if (!header || header->carries < min_ether_type) return std::nullopt;
  auto inner = outer;
  if (!inner.drop(header->size) || !inner.enter_tunnel(header->name)) return std::nullopt;
  auto opened = header->carries == carries_ethernet ? open_frame(link_ethernet, inner)
                : header->carries == carries_ppp    ? open_frame(link_ppp, inner)
                : header->carries == carries_ip     ? open_frame(link_raw, inner)
                                                    : open_ether_type(header->carries, inner);
  auto* content = std::get_if<frame>(&opened);
  if (content == nullptr ||
      (content->is_ip() && !std::holds_alternative<ip_packet>(open_ip(*content))))
    return std::nullopt;
  return std::move(*content);
}

// Types II and III of draft-foschiano-erspan-03, behind a GRE header of `offset` bytes.
parsed_header parse_erspan(byte_view bytes, std::size_t offset) {
  if (bytes.size() < offset + 12) return std::nullopt;
  const bool is_type_3 = bytes[offset] >> 4U == 2;
  const bool has_platform_part = (bytes[offset + 11] & 1U) != 0;
  const std::size_t size = !is_type_3 ? 8 : has_platform_part ? 20 : 12;
  return {{numbered("ERSPAN", big16(bytes, offset + 2) & 0x3ffU), offset + size, carries_ethernet}};
}

// RFC 2784 and 2890; version 1 is that of PPTP, RFC 2637.
parsed_header parse_gre(byte_view bytes) {
  const auto flags = big16(bytes, 0);
  const auto type = big16(bytes, 2);
  const unsigned version = flags & 7U;
  if (version > 1 || (flags & 0x4000U) != 0) return std::nullopt;
  const auto bytes_if = [&](unsigned flag) { return (flags & flag) != 0 ? std::size_t{4} : 0; };
  const auto checksum = bytes_if(0x8000);
  const auto key = bytes_if(0x2000);
  const auto sequence = bytes_if(0x1000);
  const auto size = 4 + checksum + key + sequence + (version == 1 ? bytes_if(0x80) : 0);
  if (type == 0x88be && sequence == 0) return {{"ERSPAN", size, carries_ethernet}};  // type I
  if (type == 0x88be || type == 0x22eb) return parse_erspan(bytes, size);
  if (key == 0 || version == 1) return {{"GRE", size, type}};
  // In NVGRE (RFC 7637) the key is a network number from 4096 on, and a byte that differs between flows.
  const auto number = big32(bytes, 4 + checksum);
  const bool is_nvgre = type == carries_ethernet && number >> 8U >= 4096;
  return {{is_nvgre ? numbered("NVGRE", number >> 8U) : numbered("GRE", number), size, type}};
}

// RFC 7348, and the next protocol of its extension GPE.
parsed_header parse_vxlan(byte_view bytes) {
  if ((bytes[0] & 0x78U) != 0x08 || bytes[7] != 0) return std::nullopt;
  const bool has_ip = (bytes[0] & 4U) != 0 && bytes[3] != 3;
  return {{numbered("VXLAN", big32(bytes, 4) >> 8U), 8, has_ip ? carries_ip : carries_ethernet}};
}

// RFC 8926.
parsed_header parse_geneve(byte_view bytes) {
  if (bytes[0] >> 6U != 0 || (bytes[1] & 0x3fU) != 0 || bytes[7] != 0) return std::nullopt;
  return {
      {numbered("Geneve", big32(bytes, 4) >> 8U), 8 + std::size_t{4} * bytes[0], big16(bytes, 2)}};
}

// 3GPP TS 29.281, section 5. Message type 255 is user data.
parsed_header parse_gtp(byte_view bytes) {
  if (bytes[0] >> 4U != 3 || bytes[1] != 255) return std::nullopt;
  std::size_t size = (bytes[0] & 7U) != 0 ? 12 : 8;
  const bool has_extensions = (bytes[0] & 4U) != 0;
  while (has_extensions && size < bytes.size() && bytes[size - 1] != 0 && bytes[size] != 0)
    size += std::size_t{4} * bytes[size];
  return {{"GTP-U", size, carries_ip}};
}

// RFC 3931. The sizes of the cookie and of the sublayer were negotiated, so each possible one is tried.
parsed_header parse_l2tp_3(byte_view bytes, std::size_t cookie_offset) {
  for (auto size = cookie_offset; size <= cookie_offset + 12 && size + 20 < bytes.size();
       size += 4) {
    const auto type_and_next = big32(bytes, size + (big16(bytes, size + 12) == 0x8100 ? 16 : 12));
    const bool is_arp_or_ip = type_and_next == 0x0806'0001 || type_and_next >> 8U == 0x0800'45 ||
                              type_and_next >> 12U == 0x86dd'6;
    if (is_arp_or_ip) return {{"L2TP", size, carries_ethernet}};
  }
  return std::nullopt;
}

// RFC 2661, section 3.1.
parsed_header parse_l2tp(byte_view bytes) {
  if ((bytes[0] & 0x80U) != 0) return std::nullopt;  // a control message
  if (bytes[1] == 3) return parse_l2tp_3(bytes, 8);
  if (bytes[1] != 2) return std::nullopt;
  std::size_t size = 6;
  if ((bytes[0] & 0x40U) != 0) size += 2;  // length
  if ((bytes[0] & 0x08U) != 0) size += 4;  // sequence numbers
  if ((bytes[0] & 0x02U) != 0 && size + 2 <= bytes.size())
    size += 2U + big16(bytes, size);  // padding
  return {{"L2TP", size, carries_ppp}};
}

// RFC 4380, section 5.1.1. One of the addresses is link-local or in 2001::/32.
parsed_header parse_teredo(byte_view bytes) {
  std::size_t size = 0;
  if (big16(bytes, 0) == 1) size = 13U + bytes[2] + bytes[3];          // authentication
  if (size + 2 <= bytes.size() && big16(bytes, size) == 0) size += 8;  // origin
  if (size + 40 > bytes.size()) return std::nullopt;
  for (const auto prefix : {big32(bytes, size + 8), big32(bytes, size + 24)})
    if (prefix == 0x2001'0000 || prefix == 0xfe80'0000) return {{"Teredo", size, ether_type_ipv6}};
  return std::nullopt;
}

parsed_header parse_mpls(byte_view /*bytes*/) { return {{"MPLS", 0, carries_mpls}}; }

struct udp_encapsulation {
  std::string_view protocol;
  parsed_header (*parse)(byte_view);
  std::uint16_t port;
  bool is_tried_on_all_ports;
  bool responds_from_port = false;  // Otherwise both sides send to the port.
};

constexpr udp_encapsulation udp_encapsulations[] = {
    {"VXLAN", parse_vxlan, 4789, true},         {"VXLAN", parse_vxlan, 4790, false},
    {"VXLAN", parse_vxlan, 8472, false},        {"Geneve", parse_geneve, 6081, true},
    {"GTP", parse_gtp, 2152, true, true},       {"L2TP", parse_l2tp, 1701, false, true},
    {"Teredo", parse_teredo, 3544, true, true}, {"GRE", parse_gre, 4754, false},
    {"MPLS", parse_mpls, 6635, false}};

frame payload_of(const ip_packet& packet) {
  return {.payload = packet.payload, .wire_bytes = packet.wire_bytes, .tunnels = packet.tunnels};
}

parsed_header parse_ip_tunnel(std::uint8_t protocol, byte_view bytes) {
  switch (protocol) {
    case 4:
    case 41: return {{"IP in IP", 0, carries_ip}};
    case 47: return parse_gre(bytes);
    case 97: return {{"EtherIP", 2, carries_ethernet}};
    case 115: return parse_l2tp_3(bytes, 4);
    case 137: return parse_mpls(bytes);
    default: return std::nullopt;
  }
}

}  // namespace

std::optional<frame> open_ip_tunnel(const ip_packet& packet) {
  if (packet.payload.size() < min_tunnel_bytes) return std::nullopt;
  return open_payload(payload_of(packet), parse_ip_tunnel(packet.protocol, packet.payload));
}

std::optional<udp_tunnel> open_udp_tunnel(const frame& datagram, std::uint16_t source_port,
                                          std::uint16_t destination_port) {
  if (datagram.payload.size() < min_tunnel_bytes) return std::nullopt;
  for (const auto& kind : udp_encapsulations) {
    // A client of another service, such as DNS, may have chosen the port of a tunnel as its own.
    const bool has_port =
        ((kind.responds_from_port && source_port == kind.port) || destination_port == kind.port) &&
        std::min(source_port, destination_port) >= 1024;
    if (!has_port && !kind.is_tried_on_all_ports) continue;
    auto inner = open_payload(datagram, kind.parse(datagram.payload));
    // Any bytes are a valid MPLS header, and responses go to whatever port a client has chosen.
    if (!inner || ((!has_port || kind.parse == parse_mpls) && !holds_valid_ip(*inner))) continue;
    return udp_tunnel{*std::move(inner), kind.protocol,
                      destination_port != kind.port && source_port == kind.port};
  }
  return std::nullopt;
}

void skip_authentication(ip_packet& packet) {
  constexpr std::uint8_t protocol_authentication = 51;
  if (packet.protocol != protocol_authentication || packet.payload.size() < min_tunnel_bytes)
    return;
  auto inner = payload_of(packet);
  if (!inner.drop((packet.payload[1] + std::size_t{2}) * 4) || !inner.enter_tunnel("AH")) return;
  packet.protocol = packet.payload[0];
  packet.payload = inner.payload;
  packet.wire_bytes = inner.wire_bytes;
  packet.tunnels = std::move(inner.tunnels);
}

}  // namespace troupe::ingest
