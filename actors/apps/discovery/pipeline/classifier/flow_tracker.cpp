#include "actors/apps/discovery/pipeline/classifier/flow_tracker.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::classifier {
namespace {

// Sequence numbers are forgotten between windows, so a retransmission is known by its bytes.
bool is_repeated(const flow_opening& known, std::span<const std::uint8_t> payload) {
  return std::ranges::any_of(known.segments, [&](const segment& earlier) {
    return std::ranges::equal(known.payload(earlier), payload);
  });
}

void add_flow(traffic_group& group, flow flow, std::span<const std::uint8_t> opening_bytes) {
  for (auto& segment : flow.opening)
    segment.offset += static_cast<std::uint32_t>(group.opening_bytes.size());
  group.opening_bytes.insert(group.opening_bytes.end(), opening_bytes.begin(), opening_bytes.end());
  group.flows.push_back(std::move(flow));
}

void swap_sides(flow& flow) {
  std::swap(flow.client, flow.server);
  std::swap(flow.client_port, flow.server_port);
  for (auto& segment : flow.opening)
    segment.dir = segment.dir == direction::client_to_server ? direction::server_to_client
                                                             : direction::client_to_server;
}

}  // namespace

// A window without the handshake may take the other side for the server, so the key does not depend on that.
flow_tracker::tracked_flow& flow_tracker::touch(const traffic_group& group, const flow& flow) {
  auto key = concat({group.tunnels, has_ports(group.l4) ? to_string(group.l4) : group.name, " ",
                     std::min(flow.client, flow.server), " ", std::max(flow.client, flow.server)});
  if (const auto known = by_key_.find(key); known != by_key_.end()) {
    flows_.splice(flows_.begin(), flows_, known->second);
    return flows_.front();
  }
  if (flows_.size() >= max_flows_) {
    by_key_.erase(flows_.back().key);
    flows_.pop_back();
  }
  flows_.push_front({.key = std::move(key), .client = flow.client});
  by_key_.emplace(flows_.front().key, flows_.begin());
  return flows_.front();
}

traffic_group_ptr flow_tracker::update(const traffic_group& window) {
  auto grown = std::make_shared<traffic_group>();
  grown->name = window.name;
  grown->l4 = window.l4;
  grown->tunnels = window.tunnels;
  for (auto flow : window.flows) {
    auto& tracked = touch(window, flow);
    if (flow.l4 == transport::tcp && flow.opener_seen &&
        !tracked.beginning.opening.empty()) {  // a new connection
      tracked.beginning = {};
      tracked.packets = 0;
      tracked.reported_label.reset();
    }
    if (flow.client != tracked.client) swap_sides(flow);
    for (auto& segment : flow.opening)
      segment.packet += static_cast<std::uint32_t>(tracked.packets);
    flow.packets = tracked.packets += flow.packets;
    if (flow.l4 == transport::tcp)
      std::erase_if(flow.opening, [&](const segment& next) {
        return is_repeated(tracked.beginning.view(), opening_of(window, flow).payload(next));
      });
    const auto known_segments = tracked.beginning.opening.size();
    tracked.beginning.append(opening_of(window, flow));
    const bool is_newly_declared =
        !flow.declared.name.empty() && flow.declared.name != tracked.reported_label;
    if (tracked.beginning.opening.size() == known_segments && !is_newly_declared) continue;
    flow.opening = tracked.beginning.opening;
    add_flow(*grown, std::move(flow), tracked.beginning.bytes);
  }
  return grown;
}

bool flow_tracker::record_label(const traffic_group& group, const flow& flow,
                                const std::string& label) {
  return std::exchange(touch(group, flow).reported_label, label) != label;
}

}  // namespace troupe::classifier
