#include "actors/apps/discovery/ingest/traffic_builder.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/layer_builder.hpp"

namespace troupe::ingest {

namespace {

constexpr auto sctp_unread = "SCTP data that is incomplete, damaged or interleaved";
constexpr auto cut_by_capture = "packet cut by the capture (snap length)";

// TCP flags, RFC 9293 section 3.1.
constexpr unsigned flag_syn = 2;
constexpr unsigned flag_push = 8;
constexpr unsigned flag_ack = 16;

std::uint64_t hash_of(const endpoint& endpoint) noexcept {
  std::array<std::uint8_t, 16> bytes{};
  std::ranges::copy(endpoint.host.raw(), bytes.begin());
  const auto high = load(bytes, 8, false);
  const auto low = load(byte_view(bytes).subspan(8), 8, false);
  return mix(mix(high) ^ low) + endpoint.port;
}

}  // namespace

std::size_t traffic_builder::flow_hash::operator()(const flow_key& key) const noexcept {
  const auto service = (static_cast<std::uint64_t>(key.service.l4) << 16U) | key.service.number;
  const std::hash<std::string> hash_text;
  return mix(mix(hash_of(key.low) ^ service) ^ hash_of(key.high)) + hash_text(key.service.channel) +
         hash_text(key.service.tunnels);
}

traffic_builder::traffic_builder(const ingest_options& options)
    : options_(options),
      store_(options, flows_),
      decoder_([this](const decoded_packet& packet) { add_decoded(packet); }, rejected_) {
  if (options.opens_layers && options.keeps_messages)
    layers_ = std::make_unique<layer_builder>(options);
}

traffic_builder::~traffic_builder() = default;

void traffic_builder::add(const raw_packet& packet) {
  if (layers_ && !packet.tls_keys.empty()) layers_->add_keys(packet.tls_keys);
  decoder_.add(packet);
}

void traffic_builder::describe_framing(ingest_report& report) const {
  store_.describe(report);
  if (layers_) layers_->describe(report);
}

void traffic_builder::add_decoded(const decoded_packet& packet) {
  auto* flow = find_flow(packet);
  if (flow == nullptr) return;
  auto origin = packet.origin;
  origin.flow_packet = ++flow->packets;
  const bool from_a = flow->a == packet.source;
  const auto l4 = packet.service.l4;
  if (packet.source_is_server) record_handshake(*flow, *packet.source_is_server == from_a);
  if (!packet.tunnel_protocol.empty()) flow->tunnel_protocol = packet.tunnel_protocol;
  if (packet.payload.size() < packet.wire_bytes && !packet.lacks_fragments &&
      options_.keeps_messages) {
    const auto usable_bytes = l4 == transport::tcp ? packet.payload.size() : 0;
    store_.add_unused(*flow, cut_by_capture, packet.wire_bytes - usable_bytes, origin);
  }
  disordered_bytes_ -= flow->held_bytes();
  if (l4 == transport::tcp) {
    add_tcp(*flow, from_a, packet, origin);
  } else if (l4 == transport::sctp) {
    add_sctp(*flow, from_a, packet.payload, origin);
  } else {
    add_payload(*flow, from_a, packet.usb_setup,
                static_cast<std::uint32_t>(packet.usb_setup.size()), origin);
    add_payload(*flow, from_a, packet.payload, packet.wire_bytes, origin);
  }
  disordered_bytes_ += flow->held_bytes();
  if (disordered_bytes_ > options_.held_budget_bytes) release_disordered();
}

void traffic_builder::add_sctp(conversation& flow, bool from_a, byte_view chunks,
                               const packet_origin& origin) {
  constexpr std::uint8_t init_chunk = 1;
  if (!flow.sctp) flow.sctp = std::make_unique<sctp_state>();
  if (!chunks.empty() && chunks[0] == init_chunk) {
    record_handshake(flow, !from_a);
    for (auto& stream : flow.sctp->streams) stream.begin_association();
  }
  const auto unread =
      flow.sctp->streams[from_a ? 0 : 1].add(chunks, origin, [&](const sctp_message& message) {
        if (flow.sctp->payload_protocol == 0)
          flow.sctp->payload_protocol = message.payload_protocol;
        add_payload(flow, from_a, message.bytes, message.wire_bytes, message.origin);
      });
  if (unread > 0) store_.add_unused(flow, sctp_unread, unread, origin);
}

void traffic_builder::add_tcp(conversation& flow, bool from_a, const decoded_packet& packet,
                              const packet_origin& origin) {
  const auto header = packet.tcp_header;
  const unsigned flags = header[13];
  tcp_segment segment{.sequence = big32(header, 4),
                      .bytes = packet.payload,
                      .wire_bytes = packet.wire_bytes,
                      .push = (flags & flag_push) != 0,
                      .origin = origin};
  if (!flow.tcp) flow.tcp = std::make_unique<tcp_state>(options_.stream_budget_bytes);
  auto& stream = flow.tcp->streams[from_a ? 0 : 1];
  auto& other_stream = flow.tcp->streams[from_a ? 1 : 0];
  const auto make_sink = [&](bool piece_from_a) {
    return [this, &flow, piece_from_a](const stream_piece& piece) {
      add_piece(flow, piece, piece_from_a);
    };
  };
  if (segment.wire_bytes > 0) other_stream.settle_start(make_sink(!from_a));
  if ((flags & flag_syn) != 0) {
    record_handshake(flow, (flags & flag_ack) != 0 ? from_a : !from_a);
    stream.begin(segment.sequence, make_sink(from_a));
    ++segment.sequence;
  }
  if ((flags & flag_ack) != 0) other_stream.acknowledge(big32(header, 8), make_sink(!from_a));
  const auto verdict = stream.add(segment, make_sink(from_a));
  if (verdict == tcp_stream::verdict::outside) {
    store_.add_unused(flow, "TCP segment far outside its stream", segment.wire_bytes,
                      segment.origin);
  } else if (verdict == tcp_stream::verdict::before_start && segment.wire_bytes > 1) {
    // One byte is a keep-alive probe (RFC 9293, 3.8.4).
    store_.add_unused(flow, "TCP segment from before the first one of its stream",
                      segment.wire_bytes, segment.origin);
  }
  if (const auto late_bytes = stream.take_late_bytes(); late_bytes > 0) {
    store_.add_unused(flow, "TCP segment that came after the hole it fills was given up",
                      late_bytes, segment.origin);
  }
}

void traffic_builder::add_piece(conversation& flow, const stream_piece& piece, bool from_a) {
  store_.add_opening(flow, piece, from_a);
  store_.add_piece(flow, piece, from_a);
  if (layers_) layers_->add_piece(flow, piece, from_a);
}

void traffic_builder::flush(conversation& flow) {
  disordered_bytes_ -= flow.held_bytes();
  if (flow.sctp) {
    const auto lost = flow.sctp->streams[0].flush() + flow.sctp->streams[1].flush();
    if (lost > 0) rejected_.add(sctp_unread, 1, lost, group_name(flow.key));
  }
  if (!flow.tcp) return;
  for (const bool from_a : {true, false}) {
    flow.tcp->streams[from_a ? 0 : 1].flush(
        [&](const stream_piece& piece) { add_piece(flow, piece, from_a); });
  }
}

// Gives up the holes of the flows that hold most bytes, until a quarter of the budget is free
// again. Otherwise, holes that are never filled would use up the memory of later flows.
void traffic_builder::release_disordered() {
  std::vector<std::pair<std::uint64_t, conversation*>> holders;
  for (auto& flow : flows_) {
    if (const auto held = flow.held_bytes(); held > 0) holders.emplace_back(held, &flow);
  }
  std::stable_sort(holders.begin(), holders.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  for (const auto& [held, flow] : holders) {
    if (disordered_bytes_ <= options_.held_budget_bytes / 4 * 3) break;
    flush(*flow);
  }
}

void traffic_builder::record_handshake(conversation& flow, bool a_is_server) {
  if (flow.a_is_server) return;
  flow.a_is_server = a_is_server;
  census_.add_server(flow.key.l4, a_is_server ? flow.a : flow.b);
}

void traffic_builder::add_payload(conversation& flow, bool from_a, byte_view bytes,
                                  std::uint32_t wire_bytes, const packet_origin& origin) {
  if (wire_bytes == 0) return;
  stream_piece piece;
  piece.bytes = bytes;
  piece.wire_bytes = wire_bytes;
  piece.order = origin.packet;
  piece.origin = origin;
  store_.add_opening(flow, piece, from_a);
  if (bytes.size() == wire_bytes) store_.add_message(flow, bytes, from_a, origin);
}

// Returns the flow of a packet, or null if the packet would begin a flow over the limit of flows.
conversation* traffic_builder::find_flow(const decoded_packet& packet) {
  const auto& service = packet.service;
  const auto& source = packet.source;
  const auto& destination = packet.destination;
  const flow_key key{service, std::min(source, destination), std::max(source, destination)};
  auto found = flow_ids_.find(key);
  if (found == flow_ids_.end()) {
    if (flows_.size() >= options_.flows_limit) {
      rejected_.add("packets of flows over the limit of " + std::to_string(options_.flows_limit), 1,
                    0, packet_label(packet.origin.packet));
      return nullptr;
    }
    auto& new_flow = flows_.emplace_back();
    new_flow.id = static_cast<std::uint32_t>(flows_.size() - 1);
    new_flow.a = source;
    new_flow.b = destination;
    new_flow.key = service;
    if (has_ports(service.l4)) {
      census_.add_flow(service.l4, source.port, destination.port);
      const bool source_is_server = census_.first_is_server(service.l4, source, destination);
      new_flow.key.number = source_is_server ? source.port : destination.port;
    }
    store_.add_flow(new_flow);
    found = flow_ids_.emplace(key, new_flow.id).first;
  }
  return &flows_[found->second];
}

std::vector<traffic_group_ptr> traffic_builder::finish() {
  decoder_.finish();
  return take_groups();
}

std::vector<traffic_group_ptr> traffic_builder::take_groups() {
  for (auto& flow : flows_) flush(flow);
  if (layers_) layers_->end_streams();
  const service_census census = std::exchange(census_, {});
  const group_list outer = store_.finish(census, rejected_);
  auto groups = layers_ ? layers_->finish(outer, census)
                        : std::vector<traffic_group_ptr>(outer.begin(), outer.end());
  flows_.clear();
  flow_ids_.clear();
  return groups;
}

}  // namespace troupe::ingest
