#include "runtime/apps/detection/input/packet_flows.hpp"

#include <troupe/support/text.hpp>
#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/packets/link_type.hpp"

namespace troupe::detection {
namespace {

std::uint32_t ip_header_bytes_of(const ingest::address& host) {
  return host.raw().size() == 4 ? 20 : 40;
}

}  // namespace

packet_flows::packet_flows(std::size_t max_flows, record_sink on_record)
    : flows_(max_flows, std::move(on_record)),
      decoder_([this](const ingest::decoded_packet& packet) { add_decoded(packet); }, rejected_) {}

void packet_flows::add(const ingest::raw_packet& packet) {
  if (packet.link_type == ingest::link_log_message) return;
  flows_.advance(packet.time);
  decoder_.add(packet);
  if (last_decoded_ != packet.number) add_lone_fragment(packet);
}

void packet_flows::add_decoded(const ingest::decoded_packet& packet) {
  last_decoded_ = packet.origin.packet;
  const transport l4 = packet.service.l4;
  if ((!has_ports(l4) && l4 != transport::raw_ip) || !packet.tunnel_protocol.empty()) return;
  if (exports_ != nullptr && takes_export(packet)) return;
  flow_packet plain{.key = {.source = packet.source.host.ip_host(),
                            .target = packet.destination.host.ip_host(),
                            .source_port = packet.source.port,
                            .target_port = packet.destination.port,
                            .transport = static_cast<std::uint8_t>(packet.service.number)},
                    .time = packet.origin.time,
                    .bytes = ip_header_bytes_of(packet.source.host) + packet.wire_bytes,
                    .payload_bytes = packet.wire_bytes,
                    .payload = as_text(packet.payload),
                    .is_incomplete = packet.lacks_fragments};
  if (l4 == transport::tcp) {
    plain.key.transport = ip_tcp;
    plain.bytes += packet.tcp_header[12] / 16U * 4;
    plain.flags = packet.tcp_header[13];
  } else if (has_ports(l4)) {
    plain.key.transport = l4 == transport::udp ? ingest::protocol_udp : ingest::protocol_sctp;
    plain.bytes += l4 == transport::udp ? 8U : 12U;
  } else if (is_icmp_flow(plain.key) && packet.payload.size() >= 8) {
    plain.key.source_port = packet.payload[0];
    plain.key.target_port = packet.payload[1];
    for (const std::uint8_t byte : packet.payload.subspan(4, 4))
      plain.echo_tag = plain.echo_tag << 8U | byte;
    plain.payload.remove_prefix(8);
    plain.payload_bytes -= 8;
  }
  flows_.add(plain);
}

bool packet_flows::takes_export(const ingest::decoded_packet& packet) {
  const bool is_export =
      packet.service.l4 == transport::udp && netflow_reader::is_message(packet.payload);
  if (!has_exports_) has_exports_ = is_export;
  if (!is_export) return false;
  if (!has_exports()) {
    ++passed_exports_;
    export_port_ = packet.destination.port;
    return false;
  }
  const std::string exporter = ingest::to_text(packet.source.host, packet.source.port);
  if (const error problem = exports_->read(packet.payload, exporter, packet.origin.time))
    rejected_.add("export that cannot be read", 1, packet.payload.size(),
                  concat({"packet ", std::to_string(packet.origin.packet), ": ", problem.text}));
  return true;
}

std::string packet_flows::export_hint() const {
  constexpr std::uint64_t min_exports = 3;  // Other datagrams look so by chance.
  if (passed_exports_ < min_exports) return {};
  return concat({std::to_string(passed_exports_),
                 " datagrams of NetFlow, IPFIX or sFlow count as traffic; to read the flows in "
                 "them, cut them out: tcpdump -r FILE -w exports.pcap udp dst port ",
                 std::to_string(export_port_)});
}

// The decoder drops fragments whose datagram never began. A flood may have no others, so they count as a
// flow without ports.
void packet_flows::add_lone_fragment(const ingest::raw_packet& packet) {
  const ingest::frame_result opened = ingest::open_frame(
      packet.link_type, {.payload = packet.bytes, .wire_bytes = packet.wire_bytes});
  const auto* frame = std::get_if<ingest::frame>(&opened);
  if (frame == nullptr || !frame->is_ip()) return;
  const auto content = ingest::open_ip(*frame);
  const auto* ip = std::get_if<ingest::ip_packet>(&content);
  if (ip == nullptr || !ip->part) return;
  const flow_key key{.source = ip->source.ip_host(),
                     .target = ip->destination.ip_host(),
                     .transport = ip->protocol};
  const std::uint64_t datagram = table_key(key.source, key.target, ip->part->id);
  if (ip->part->offset == 0) first_fragments_.touch(datagram);
  if (first_fragments_.find(datagram) != nullptr) return;
  flows_.add({.key = key,
              .time = packet.time,
              .bytes = ip_header_bytes_of(ip->source) + ip->wire_bytes,
              .payload_bytes = ip->wire_bytes,
              .is_incomplete = true});
}

std::vector<unused_input> packet_flows::finish() {
  decoder_.finish();
  flows_.finish();
  if (flows_.evicted() > 0)
    rejected_.add("the rest of a flow that a full table ended early", flows_.evicted(), 0, "");
  if (flows_.dropped_payloads() > 0)
    rejected_.add("payload beyond the 64 MiB that open flows keep", flows_.dropped_payloads(), 0,
                  "");
  return rejected_.take();
}

}  // namespace troupe::detection
