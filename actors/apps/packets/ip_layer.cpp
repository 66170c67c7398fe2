#include "actors/apps/packets/ip_layer.hpp"

#include <algorithm>

#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {

namespace {

using ip_result = std::variant<ip_packet, rejection>;

constexpr std::size_t ipv6_header_bytes = 40;
constexpr int extensions_limit = 16;

// A capture on the sending machine shows a length of 0 if the network card splits the packet later
// (segmentation offload). Then the length of the frame is used.
void set_payload(ip_packet& packet, const frame& frame, std::size_t header_bytes,
                 std::size_t payload_bytes) {
  packet.tunnels = frame.tunnels;
  const bool offloaded = payload_bytes == 0;
  packet.wire_bytes =
      static_cast<std::uint32_t>(offloaded ? frame.wire_bytes - header_bytes : payload_bytes);
  packet.payload = at_most(frame.payload.subspan(header_bytes), packet.wire_bytes);
}

ip_result open_ipv4(const frame& frame) {
  const auto bytes = frame.payload;
  if (bytes.size() < 20) return rejection{"IPv4 header cut"};
  const std::size_t header_bytes = (bytes[0] & 15U) * std::size_t{4};
  const std::size_t total_bytes = big16(bytes, 2);
  if (bytes[0] >> 4U != 4 || header_bytes < 20)
    return rejection{"IPv4 header with absurd version or length"};
  if (header_bytes > bytes.size() || header_bytes > frame.wire_bytes)
    return rejection{"IPv4 header cut"};
  if (total_bytes != 0 && total_bytes < header_bytes)
    return rejection{"IPv4 length shorter than its header"};
  ip_packet packet;
  packet.source = make_address(bytes.subspan(12, 4));
  packet.destination = make_address(bytes.subspan(16, 4));
  packet.protocol = bytes[9];
  set_payload(packet, frame, header_bytes, total_bytes == 0 ? 0 : total_bytes - header_bytes);
  if (total_bytes == header_bytes) {
    packet.payload = {};
    packet.wire_bytes = 0;
  }
  const auto flags = big16(bytes, 6);
  const fragment part{big16(bytes, 4), (flags & 0x1fffU) * 8U, (flags & 0x2000U) != 0};
  if (part.more_follow || part.offset != 0) packet.part = part;
  return packet;
}

ip_result open_ipv6(const frame& frame) {
  const auto bytes = frame.payload;
  if (bytes.size() < ipv6_header_bytes || frame.wire_bytes < ipv6_header_bytes) {
    return rejection{"IPv6 header cut"};
  }
  if (bytes[0] >> 4U != 6) return rejection{"IPv6 header with absurd version"};
  ip_packet packet;
  packet.source = make_address(bytes.subspan(8, 16));
  packet.destination = make_address(bytes.subspan(24, 16));
  packet.protocol = bytes[6];
  set_payload(packet, frame, ipv6_header_bytes, big16(bytes, 4));
  constexpr std::uint8_t no_next_header = 59;
  if (big16(bytes, 4) == 0 && packet.protocol == no_next_header) {
    packet.payload = {};
    packet.wire_bytes = 0;
  }
  if (!skip_extensions(packet)) return bad_extensions;
  return packet;
}

void drop(ip_packet& packet, std::size_t size) {
  packet.payload = packet.payload.subspan(size);
  packet.wire_bytes -= std::min(packet.wire_bytes, static_cast<std::uint32_t>(size));
}

}  // namespace

bool skip_extensions(ip_packet& packet) {
  constexpr std::uint8_t fragment_header = 44;
  for (int i = 0; i < extensions_limit; ++i) {
    const auto protocol = packet.protocol;
    // Hop-by-hop, routing, destination options, mobility, HIP, shim6 (RFC 8200 section 4, IANA).
    const bool is_extension = protocol == 0 || protocol == 43 || protocol == 60 ||
                              protocol == 135 || protocol == 139 || protocol == 140;
    if (!is_extension && protocol != fragment_header) return true;
    if (packet.payload.size() < 8) return false;
    packet.protocol = packet.payload[0];
    if (protocol == fragment_header) {
      const auto field = big16(packet.payload, 2);
      const fragment part{big32(packet.payload, 4), field & 0xfff8U, (field & 1U) != 0};
      drop(packet, 8);
      if (part.more_follow || part.offset != 0) {  // otherwise an atomic fragment (RFC 6946)
        packet.part = part;
        return true;
      }
      continue;
    }
    const std::size_t size = (packet.payload[1] + std::size_t{1}) * 8;
    if (packet.payload.size() < size) return false;
    drop(packet, size);
  }
  return false;
}

std::variant<ip_packet, rejection> open_ip(const frame& frame) {
  return frame.ether_type == ether_type_ipv4 ? open_ipv4(frame) : open_ipv6(frame);
}

bool holds_valid_ip(const frame_result& opened) {
  const auto* inner = std::get_if<frame>(&opened);
  if (inner == nullptr || !inner->is_ip() || !std::holds_alternative<ip_packet>(open_ip(*inner)))
    return false;
  const auto bytes = inner->payload;
  if (inner->ether_type == ether_type_ipv6)
    return big16(bytes, 4) + ipv6_header_bytes == inner->wire_bytes;
  constexpr std::uint32_t min_ethernet_payload = 46;
  if (big16(bytes, 10) == 0)
    return big16(bytes, 2) == inner->wire_bytes ||
           (big16(bytes, 2) < inner->wire_bytes && inner->wire_bytes == min_ethernet_payload);
  std::uint32_t sum = 0;  // RFC 1071
  for (std::size_t word = 0; word < (bytes[0] & 15U) * std::size_t{2}; ++word)
    sum += big16(bytes, 2 * word);
  return sum % 0xffff == 0;
}

std::optional<std::uint32_t> guess_link_type(byte_view bytes, std::uint32_t wire_bytes) {
  for (const auto type : {link_ethernet, link_raw, link_cooked, link_cooked2, link_null, link_ppp,
                          link_radiotap, link_wifi})
    if (holds_valid_ip(open_frame(type, {.payload = bytes, .wire_bytes = wire_bytes}))) return type;
  return std::nullopt;
}

}  // namespace troupe::ingest
