#include "actors/apps/packets/packet_decoder.hpp"

#include <troupe/support/text.hpp>

#include "actors/apps/packets/link_type.hpp"
#include "actors/apps/packets/tunnels.hpp"

namespace troupe::ingest {
namespace {

constexpr std::uint32_t udp_header_bytes = 8;
constexpr std::uint32_t sctp_header_bytes = 12;
constexpr std::uint32_t min_tcp_header_bytes = 20;

frame_result open_as(std::uint32_t link_type, const raw_packet& packet) {
  return open_frame(link_type, {.payload = packet.bytes, .wire_bytes = packet.wire_bytes});
}

// Takes the ports from the header of UDP, TCP or SCTP, and removes the header.
std::optional<rejection> open_transport(decoded_packet& packet, transport l4) {
  const auto bytes = packet.payload;
  auto header_bytes = l4 == transport::udp   ? udp_header_bytes
                      : l4 == transport::tcp ? min_tcp_header_bytes
                                             : sctp_header_bytes;
  if (bytes.size() < header_bytes)
    return rejection{l4 == transport::udp   ? "UDP header cut"
                     : l4 == transport::tcp ? "TCP header cut"
                                            : "SCTP header cut"};
  if (l4 == transport::tcp) {
    packet.tcp_header = bytes.first(min_tcp_header_bytes);
    header_bytes = (bytes[12] / 16U) * 4;
    if (header_bytes < min_tcp_header_bytes || header_bytes > packet.wire_bytes)
      return rejection{"TCP header with an absurd length"};
  }
  packet.service.l4 = l4;
  packet.service.number = 0;
  packet.source.port = big16(bytes, 0);
  packet.destination.port = big16(bytes, 2);
  packet.payload = bytes.subspan(std::min<std::size_t>(header_bytes, bytes.size()));
  packet.wire_bytes -= header_bytes;
  return std::nullopt;
}

}  // namespace

void packet_decoder::reject(const rejection& rejection, const packet_origin& origin,
                            std::uint64_t bytes) {
  rejected_.add(rejection.reason, 1, bytes, packet_label(origin.packet));
}

void packet_decoder::add(const raw_packet& packet) {
  const packet_origin origin{packet.number, 0, packet.time};
  auto of_device = open_device_packet(packet);
  if (!of_device) of_device = bluetooth_.open(packet);
  if (of_device) {
    if (const auto* reason = std::get_if<rejection>(&*of_device))
      reject(*reason, origin, packet.wire_bytes);
    if (auto* message = std::get_if<decoded_packet>(&*of_device)) {
      message->origin = origin;
      on_packet_(*message);
    }
    return;
  }
  const auto opened = open_as(true_link_type(packet), packet);
  if (const auto* reason = std::get_if<rejection>(&opened)) {
    if (reason->reason != unsupported_link.reason)
      return reject(*reason, origin, packet.wire_bytes);
    return reject({concat({"link type ", link_type_name(packet.link_type), " is not supported"})},
                  origin, packet.wire_bytes);
  }
  if (duplicates_.is_copy(packet.bytes, packet.time, std::get<frame>(opened))) {
    ++copies_;
  } else {
    add_frame(std::get<frame>(opened), origin);
  }
}

// The first packet that holds valid IP decides, by the stated link type or else by another one.
std::uint32_t packet_decoder::true_link_type(const raw_packet& packet) {
  if (const auto known = true_link_types_.find(packet.link_type); known != true_link_types_.end())
    return known->second;
  if (remaining_guesses_ == 0) return packet.link_type;
  --remaining_guesses_;
  const auto type = holds_valid_ip(open_as(packet.link_type, packet))
                        ? packet.link_type
                        : guess_link_type(packet.bytes, packet.wire_bytes);
  if (type) true_link_types_[packet.link_type] = *type;
  return type.value_or(packet.link_type);
}

void packet_decoder::add_frame(const frame& content, const packet_origin& origin) {
  if (!content.is_ip()) {
    const bool is_ppp = content.ppp_protocol != 0;
    return on_packet_({.service = {.l4 = is_ppp ? transport::ppp : transport::ethernet,
                                   .number = is_ppp ? content.ppp_protocol : content.ether_type,
                                   .tunnels = content.tunnels},
                       .source = {make_address(content.source)},
                       .destination = {make_address(content.destination)},
                       .payload = content.payload,
                       .wire_bytes = content.wire_bytes,
                       .origin = origin});
  }
  auto opened = open_ip(content);
  if (const auto* reason = std::get_if<rejection>(&opened))
    return reject(*reason, origin, content.wire_bytes);
  auto& packet = std::get<ip_packet>(opened);
  if (!packet.part) return add_transport(std::move(packet), origin);
  // The first fragment names its flow even if it is cut.
  if (packet.payload.size() < packet.wire_bytes && packet.part->offset > 0)
    return reject({"IP fragment cut by the capture (snap length)"}, origin, packet.wire_bytes);
  if (const auto datagram = fragments_.add(packet, origin.packet, origin.time))
    add_reassembled(*datagram);
  for (const auto& incomplete : fragments_.take_incomplete(false)) add_reassembled(incomplete);
}

// The flow of an incomplete datagram is only known if the capture has its first fragment.
void packet_decoder::add_reassembled(const reassembled_datagram& datagram) {
  const packet_origin origin{datagram.first_packet, 0, datagram.time};
  ip_packet packet{.source = datagram.source,
                   .destination = datagram.destination,
                   .protocol = datagram.protocol,
                   .payload = datagram.bytes,
                   .wire_bytes = datagram.wire_bytes,
                   .part = {},
                   .incomplete = datagram.bytes.size() < datagram.wire_bytes,
                   .tunnels = datagram.tunnels};
  if (packet.incomplete)
    rejected_.add("IP fragments without the others of their datagram", datagram.fragments,
                  datagram.received_bytes, packet_label(datagram.first_packet));
  if (packet.payload.empty()) return;
  if (!packet.source.is_v4() && !skip_extensions(packet))
    return reject(bad_extensions, origin, datagram.received_bytes);
  if (packet.part)
    return reject({"IP fragment inside a fragment"}, origin, datagram.received_bytes);
  add_transport(std::move(packet), origin);
}

void packet_decoder::add_transport(ip_packet packet, const packet_origin& origin) {
  skip_authentication(packet);
  if (const auto inner = open_ip_tunnel(packet)) {
    const bool is_mirrored =
        inner->tunnels.find("ERSPAN", packet.tunnels.size()) != std::string::npos;
    if (!is_mirrored || !duplicates_.is_copy(inner->payload, origin.time, *inner))
      return add_frame(*inner, origin);
    ++copies_;
    return;
  }
  decoded_packet decoded{.service = {.l4 = transport::raw_ip,
                                     .number = packet.protocol,
                                     .tunnels = std::move(packet.tunnels)},
                         .source = {packet.source},
                         .destination = {packet.destination},
                         .payload = packet.payload,
                         .wire_bytes = packet.wire_bytes,
                         .origin = origin,
                         .lacks_fragments = packet.incomplete};
  const auto l4 = packet.protocol == protocol_udp    ? transport::udp
                  : packet.protocol == protocol_tcp  ? transport::tcp
                  : packet.protocol == protocol_sctp ? transport::sctp
                                                     : transport::raw_ip;
  if (!has_ports(l4)) return on_packet_(decoded);
  if (const auto reason = open_transport(decoded, l4))
    return reject(*reason, origin, packet.wire_bytes);
  if (l4 == transport::udp) return add_udp(std::move(decoded), big16(packet.payload, 4));
  on_packet_(decoded);
}

void packet_decoder::add_udp(decoded_packet datagram, std::uint32_t stated_bytes) {
  // Padding behind the datagram is not payload. A wrong length in the UDP header is ignored.
  if (stated_bytes >= udp_header_bytes)
    datagram.wire_bytes = std::min(datagram.wire_bytes, stated_bytes - udp_header_bytes);
  datagram.payload = at_most(datagram.payload, datagram.wire_bytes);
  const auto tunnel = open_udp_tunnel({.payload = datagram.payload,
                                       .wire_bytes = datagram.wire_bytes,
                                       .tunnels = datagram.service.tunnels},
                                      datagram.source.port, datagram.destination.port);
  if (!tunnel) return on_packet_(datagram);
  datagram.payload = {};
  datagram.wire_bytes = 0;
  datagram.tunnel_protocol = tunnel->protocol;
  datagram.source_is_server = tunnel->source_is_server;
  on_packet_(datagram);
  add_frame(tunnel->inner, datagram.origin);
}

void packet_decoder::finish() {
  // An incomplete datagram may be a tunnel that holds another fragment.
  for (auto waiting = fragments_.take_incomplete(true); !waiting.empty();
       waiting = fragments_.take_incomplete(true))
    for (const auto& incomplete : waiting) add_reassembled(incomplete);
  bluetooth_.finish();
}

std::vector<std::string> packet_decoder::notes() const {
  std::vector<std::string> sentences;
  for (const auto& [stated, actual] : true_link_types_)
    if (stated != actual)
      sentences.push_back(
          concat({"the file says ", link_type_name(stated), ", but its packets are ",
                  link_type_name(actual), " and were read so"}));
  if (copies_ > 0)
    sentences.push_back(concat({"packets that were captured more than once count once; copies: ",
                                std::to_string(copies_)}));
  return sentences;
}

}  // namespace troupe::ingest
