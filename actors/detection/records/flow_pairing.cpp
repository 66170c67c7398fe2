#include "actors/detection/records/flow_pairing.hpp"

#include <cmath>

namespace troupe::detection {
namespace {

constexpr std::size_t max_two_way_exporters = 4096;

bool has_one_direction(const flow_record& flow) {
  return std::isnan(flow.received.packets) && std::isnan(flow.received.bytes) &&
         std::isnan(flow.received.payload_bytes);
}

bool is_echo_reply(const flow_key& key) {
  return (key.transport == ip_icmp && key.source_port == 0) ||
         (key.transport == ip_icmp6 && key.source_port == 129);
}

auto forward_key(flow_key key) {
  if (is_echo_reply(key)) {  // It gets the mirror of its request's type and code.
    key.source_port = 0;
    key.target_port = key.transport == ip_icmp ? 8 : 128;
  }
  return std::tuple(key.source, key.target, key.source_port, key.target_port, key.transport);
}

auto backward_key(const flow_key& key) {
  const auto [source, target, source_port, target_port, transport] = forward_key(key);
  return std::tuple(target, source, target_port, source_port, transport);
}

/// A SYN without any ACK is the surest sign of who began.
int opening_rank(const flow_side& side) {
  const unsigned flags = side.flags.value_or(0);
  if ((flags & tcp_syn) == 0) return 0;
  return (flags & tcp_ack) == 0 ? 2 : 1;
}

// Many exporters give both directions one start, and then clients have the higher port.
bool target_began(const flow_record& flow, traffic_time target_start) {
  if (flow.key.transport == ip_icmp || flow.key.transport == ip_icmp6)
    return is_echo_reply(flow.key);
  return std::tuple(opening_rank(flow.received), -target_start, flow.key.target_port) >
         std::tuple(opening_rank(flow.sent), -flow.start, flow.key.source_port);
}

void turn_flow_round(flow_record& flow) {
  flow_key& key = flow.key;
  std::tie(key.source, key.target, key.source_port, key.target_port, key.transport) =
      backward_key(key);
  std::swap(flow.sent, flow.received);
}

}  // namespace

void flow_pairing::add(flow_record flow, const origin& from) {
  if (!has_one_direction(flow)) {
    if (flow.sent.packets == 0 || (flow.received.packets > 0 && target_began(flow, flow.start)))
      turn_flow_round(flow);
    waiting_.push_back({std::move(flow), from});
  } else if (const auto partner = unpaired_.extract(backward_key(flow.key))) {
    flow_record& joined = partner.mapped()->flow;
    joined.received = std::move(flow.sent);
    if (target_began(joined, flow.start)) turn_flow_round(joined);
    joined.start = std::min(joined.start, flow.start);
    joined.end = std::max(joined.end, flow.end);
    if (two_way_exporters_.size() < max_two_way_exporters) two_way_exporters_.insert(from.exporter);
  } else {
    waiting_.push_back({std::move(flow), from});
    unpaired_[forward_key(waiting_.back().flow.key)] = &waiting_.back();
  }
  while (!waiting_.empty() &&
         (waiting_.size() > max_waiting || !has_one_direction(waiting_.front().flow) ||
          std::chrono::abs(from.export_time - waiting_.front().from.export_time) > max_wait))
    release_oldest();
}

void flow_pairing::flush() {
  while (!waiting_.empty()) release_oldest();
}

void flow_pairing::release_oldest() {
  const auto entry = unpaired_.find(forward_key(waiting_.front().flow.key));
  if (entry != unpaired_.end() && entry->second == &waiting_.front()) unpaired_.erase(entry);
  auto [flow, from] = std::move(waiting_.front());
  waiting_.pop_front();
  if (has_one_direction(flow)) {
    const bool is_from_server =
        flow.key.source_port < 1024 && flow.key.target_port >= 1024 && opening_rank(flow.sent) < 2;
    if (!from.is_sampled && two_way_exporters_.contains(from.exporter)) {
      flow.received = {0, 0, 0};
      if (flow.sent.flags) flow.received.flags = 0;
    } else if (is_from_server) {
      turn_flow_round(flow);
    }
  }
  sink_(std::move(flow));
}

}  // namespace troupe::detection
