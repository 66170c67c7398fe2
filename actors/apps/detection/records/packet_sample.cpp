#include "actors/apps/detection/records/packet_sample.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/packets/ip_layer.hpp"
#include "actors/apps/packets/link_type.hpp"

namespace troupe::detection {
namespace {

// The numbers and layouts are those of sflow.org's "sFlow Version 5".
namespace sflow {
constexpr std::uint64_t flow_sample = 1, expanded_flow_sample = 3;
constexpr std::uint64_t sampled_header = 1, sampled_ipv4 = 3, sampled_ipv6 = 4;
constexpr std::uint64_t ethernet = 1, ipv4 = 11, ipv6 = 12;
constexpr std::uint64_t discarded = 1, by_access_list = 258;
}  // namespace sflow

struct sflow_head {
  byte_view agent;  // its address and the number of its part
  std::chrono::milliseconds uptime;
  std::uint64_t samples;
};

sflow_head read_sflow_head(netflow_cursor& cursor) {
  cursor.take(4);
  const std::uint64_t address_type = cursor.number(4);
  const byte_view agent = cursor.take(address_type == 2 ? 20 : 4 + 4 * address_type);
  cursor.take(4);  // sequence number
  const std::chrono::milliseconds uptime(cursor.number(4));
  return {agent, uptime, cursor.number(4)};
}

flow_record scaled_packet(const flow_key& key, std::uint64_t bytes, float sampling) {
  return {.key = key,
          .sent = {.packets = sampling, .bytes = static_cast<float>(bytes) * sampling},
          .sampling = sampling,
          .is_inspected = false};
}

flow_record read_sampled_ip(netflow_cursor& cursor, std::size_t address_bytes, float sampling) {
  const std::uint64_t bytes = cursor.number(4);
  flow_key key{.transport = static_cast<std::uint8_t>(cursor.number(4))};
  key.source = address::from_bytes(cursor.take(address_bytes));
  key.target = address::from_bytes(cursor.take(address_bytes));
  key.source_port = static_cast<std::uint16_t>(cursor.number(4));
  key.target_port = static_cast<std::uint16_t>(cursor.number(4));
  flow_record flow = scaled_packet(key, bytes, sampling);
  if (key.transport == ip_tcp) flow.sent.flags = static_cast<std::uint8_t>(cursor.number(4));
  return flow;
}

std::optional<flow_record> read_sflow_record(std::uint64_t format, netflow_cursor cursor,
                                             float sampling) {
  if (format == sflow::sampled_ipv4 || format == sflow::sampled_ipv6) {
    flow_record flow = read_sampled_ip(cursor, format == sflow::sampled_ipv4 ? 4 : 16, sampling);
    return cursor.is_cut ? std::nullopt : std::optional(std::move(flow));
  }
  const std::uint64_t link = cursor.number(4);
  if (format != sflow::sampled_header ||
      (link != sflow::ethernet && link != sflow::ipv4 && link != sflow::ipv6))
    return std::nullopt;
  cursor.take(8);  // the length of the frame, and what was stripped of it
  return flow_of_header(cursor.take(cursor.number(4)), link == sflow::ethernet, sampling);
}

std::optional<sensed_flow> read_flow_sample(netflow_cursor cursor, bool is_expanded) {
  const std::size_t id_bytes = is_expanded ? 8 : 4;
  const std::uint64_t sequence = cursor.number(4);
  const std::uint64_t source = cursor.number(id_bytes);
  const float sampling = std::max(1.0F, static_cast<float>(cursor.number(4)));
  cursor.take(8 + id_bytes);  // pool, drops and input
  const std::uint64_t output = cursor.number(id_bytes);
  std::optional<flow_record> flow;
  for (std::uint64_t count = cursor.number(4); count > 0 && !cursor.is_cut && !flow; --count) {
    const std::uint64_t format = cursor.number(4);
    flow = read_sflow_record(format, {cursor.take(cursor.number(4))}, sampling);
  }
  if (!flow) return std::nullopt;
  flow->is_denied =
      output == (sflow::discarded << (is_expanded ? 32U : 30U) | sflow::by_access_list);
  return sensed_flow{.flow = *std::move(flow), .sample = mix(mix(source) ^ sequence)};
}

}  // namespace

std::optional<flow_record> flow_of_header(byte_view header, bool has_ethernet, float sampling) {
  // Only the header of IP says how long the packet was.
  constexpr std::uint32_t max_frame_bytes = 1U << 17U;
  const ingest::frame_result opened =
      ingest::open_frame(has_ethernet ? ingest::link_ethernet : ingest::link_raw,
                         {.payload = header, .wire_bytes = max_frame_bytes});
  const auto* frame = std::get_if<ingest::frame>(&opened);
  if (frame == nullptr || !frame->is_ip()) return std::nullopt;
  const auto content = ingest::open_ip(*frame);
  const auto* ip = std::get_if<ingest::ip_packet>(&content);
  if (ip == nullptr) return std::nullopt;
  // A sender that leaves segmentation to its card writes no length.
  const std::uint64_t payload_bytes = ip->wire_bytes > 65'535 ? ip->payload.size() : ip->wire_bytes;
  flow_record flow = scaled_packet({.source = ip->source.ip_host(),
                                    .target = ip->destination.ip_host(),
                                    .transport = ip->protocol},
                                   payload_bytes + (ip->source.is_v4() ? 20U : 40U), sampling);
  if (ip->part && ip->part->offset > 0) return flow;
  netflow_cursor cursor{ip->payload};
  const bool has_port_numbers =
      ip->protocol == ip_tcp || ip->protocol == ip_udp || ip->protocol == ingest::protocol_sctp;
  if (has_port_numbers || is_icmp_flow(flow.key)) {
    const std::size_t width = has_port_numbers ? 2 : 1;
    flow.key.source_port = static_cast<std::uint16_t>(cursor.number(width));
    flow.key.target_port = static_cast<std::uint16_t>(cursor.number(width));
  }
  if (ip->protocol == ip_tcp && ip->payload.size() > 13) flow.sent.flags = ip->payload[13];
  return flow;
}

bool is_sflow(byte_view bytes) {
  netflow_cursor cursor{bytes};
  return cursor.number(4) == 5 && cursor.number(4) <= 2 && !cursor.is_cut;
}

std::size_t sflow_size(byte_view bytes) {
  netflow_cursor cursor{bytes};
  for (std::uint64_t count = read_sflow_head(cursor).samples; count > 0 && !cursor.is_cut;
       --count) {
    cursor.take(4);
    cursor.take(cursor.number(4));
  }
  return cursor.is_cut ? bytes.size() + 1 : bytes.size() - cursor.rest.size();
}

result<sflow_losses> read_sflow(byte_view datagram, std::optional<traffic_time> arrival,
                                const sensed_sink& sink) {
  netflow_cursor cursor{datagram};
  const sflow_head head = read_sflow_head(cursor);
  const std::uint64_t exporter = exporter_id(as_text(head.agent));
  sflow_losses losses;
  for (std::uint64_t count = head.samples; count > 0 && !cursor.is_cut; --count) {
    const std::uint64_t format = cursor.number(4);
    const byte_view sample = cursor.take(cursor.number(4));
    if (format != sflow::flow_sample && format != sflow::expanded_flow_sample) continue;
    if (auto sensed = read_flow_sample({sample}, format == sflow::expanded_flow_sample)) {
      sensed->flow.start = sensed->flow.end = sensed->export_time = arrival.value_or(head.uptime);
      sensed->exporter = exporter;
      sensed->sample = mix(sensed->sample ^ exporter) | 1U;
      sink(*std::move(sensed));
    } else {
      ++losses.samples;
      losses.bytes += sample.size();
    }
  }
  if (cursor.is_cut) return error{errc::bad_input, "the datagram of sFlow ends within a sample"};
  return losses;
}

}  // namespace troupe::detection
