#include "actors/apps/discovery/ingest/layered_flow.hpp"

#include <troupe/support/text.hpp>

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

namespace troupe::ingest {
namespace {

stream_piece stream_piece_of(const carriers::piece& part, std::uint64_t full_size) {
  return {.bytes = as_bytes(part.bytes),
          .wire_bytes = static_cast<std::uint32_t>(std::min<std::uint64_t>(full_size, ~0U)),
          .push = true,
          .gap_before = part.gap_before,
          .starts_stream = part.starts_stream,
          .order = part.order,
          .origin = part.origin};
}

}  // namespace

void carrier_facts::add(const carrier_facts& other) {
  for (const auto& [name, bytes] : other.carried_bytes) carried_bytes[name] += bytes;
  other_bytes += other.other_bytes;
  for (const auto& [outcome, count] : other.tls_connections) tls_connections[outcome] += count;
  problems.add(other.problems.records());
}

void layered_flow::feed(const carriers::piece& next) {
  fed_side_ = next.side;
  has_lost_.at(next.side) |= next.gap_before;
  const std::string_view carrier = opener_.feed(next);
  (carrier.empty() ? facts_.other_bytes : facts_.carried_bytes[carrier]) += next.bytes.size();
}

void layered_flow::finish() {
  opener_.finish();
  for (layered_flow* inner : inner_streams_) inner->finish();
}

std::size_t layered_flow::held_bytes() const {
  std::size_t bytes = opener_.held_bytes();
  for (const layered_flow* inner : inner_streams_) bytes += inner->held_bytes();
  return bytes;
}

void layered_flow::merge_topics() {
  for (layered_flow* inner : inner_streams_) inner->merge_topics();
  if (topics_ == nullptr) return;
  std::map<std::string, std::uint32_t> heirs;  // by layer
  for (const auto& [layer, inner] : inner_) {
    inner->layers_.back() = topics_->settled(layer);
    conversation& flow = inner->flow_;
    flow.key.channel = join(inner->layers_, " / ");
    const auto [heir, is_first] = heirs.try_emplace(inner->layers_.back(), flow.id);
    if (!is_first) flow.merged_into = heir->second;
  }
}

void layered_flow::for_each_inner(const std::function<void(layered_flow&, layered_flow&)>& visit) {
  for (const auto& [layer, inner] : inner_) {
    visit(*this, *inner);
    inner->for_each_inner(visit);
  }
}

void layered_flow::add_plaintext(const carriers::piece& plaintext) {
  constexpr std::size_t full_record_bytes = 16384;
  layered_flow* const inner = inner_flow(carriers::tls_layer, plaintext.origin);
  if (inner == nullptr) return;
  conversation& flow = inner->flow_;
  if (!flow.tcp) flow.tcp = std::make_unique<tcp_state>(0);
  stream_piece record = stream_piece_of(plaintext, plaintext.bytes.size());
  record.origin.flow_packet = ++flow.packets;
  traffic_.store.add_opening(flow, record, plaintext.side == 0);
  // The cutter takes a long segment for a part of a write. Of records, only a full one is.
  if (record.wire_bytes < full_record_bytes)
    record.wire_bytes =
        std::min<std::uint32_t>(record.wire_bytes, frames::min_full_packet_bytes - 1);
  traffic_.store.add_piece(flow, record, plaintext.side == 0);
  inner->feed(plaintext);
}

void layered_flow::add_message(std::string_view layer, const carriers::piece& message,
                               std::uint64_t full_size) {
  layered_flow* const inner = inner_flow(layer, message.origin);
  if (inner == nullptr) return;
  stream_piece whole = stream_piece_of(message, full_size);
  whole.origin.flow_packet = ++inner->flow_.packets;
  if (topics_ != nullptr && inner->flow_.packets == 2) topics_->add_repeat(inner->layers_.back());
  traffic_.store.add_opening(inner->flow_, whole, message.side == 0);
  traffic_.store.add_cut_message(inner->flow_, {.bytes = whole.bytes,
                                                .order = message.order,
                                                .origin = message.origin,
                                                .from_a = message.side == 0,
                                                .wire_bytes = full_size});
  if (layer != carriers::websocket_layer) return;
  // The messages of a WebSocket may be a stream, as that of MQTT is.
  carriers::piece part = message;
  part.gap_before = std::exchange(has_lost_.at(part.side), full_size > message.bytes.size());
  part.starts_stream = whole.origin.flow_packet == 1 && !part.gap_before;
  inner->feed(part);
}

void layered_flow::add_problem(std::string_view reason, const packet_origin& origin) {
  facts_.problems.add(reason, 1, 0, packet_label(origin.packet));
  has_lost_.at(fed_side_) = true;
}

layered_flow* layered_flow::inner_flow(std::string_view layer, const packet_origin& origin) {
  std::string admitted;
  if (layer.starts_with(carriers::mqtt_layer) && !inner_.contains(layer)) {
    if (topics_ == nullptr) topics_ = &traffic_.topics[flow_.key];
    admitted = topics_->admit(layer);
    layer = admitted;
  }
  if (const auto found = inner_.find(layer); found != inner_.end()) return found->second.get();
  if (layers_.size() == carriers::max_depth) {
    add_problem("a message was not opened, at the limit of 8 layers", origin);
    return nullptr;
  }
  if (traffic_.flows.size() >= traffic_.options.flows_limit) {
    add_problem(concat({"a message was not opened, at the limit of ",
                        std::to_string(traffic_.options.flows_limit), " inner flows"}),
                origin);
    return nullptr;
  }
  flow_.is_opened = true;
  std::vector<std::string> layers = layers_;
  layers.emplace_back(layer);
  conversation& flow = traffic_.flows.emplace_back();
  flow.id = static_cast<std::uint32_t>(traffic_.flows.size() - 1);
  flow.key = flow_.key;
  flow.key.channel = join(layers, " / ");
  flow.a = flow_.a;
  flow.b = flow_.b;
  flow.a_is_server = flow_.a_is_server;
  traffic_.store.add_flow(flow);
  auto& inner = inner_[std::string(layer)];
  inner = std::make_unique<layered_flow>(traffic_, flow, std::move(layers));
  if (layer == carriers::tls_layer || layer == carriers::websocket_layer)
    inner_streams_.push_back(inner.get());
  return inner.get();
}

}  // namespace troupe::ingest
