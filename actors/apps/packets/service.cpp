#include "actors/apps/packets/service.hpp"

#include <algorithm>

namespace troupe::ingest {

namespace {

constexpr std::uint16_t first_unreserved_port = 1024;   // RFC 6335, section 6
constexpr std::uint16_t first_ephemeral_port = 32'768;  // Linux; IANA's range begins at 49152

std::uint32_t port_key(transport l4, std::uint16_t port) noexcept {
  return (static_cast<std::uint32_t>(l4) << 16U) | port;
}

}  // namespace

void service_census::add_flow(transport l4, std::uint16_t port, std::uint16_t other_port) {
  ++flows_by_port_[port_key(l4, port)];
  if (other_port != port) ++flows_by_port_[port_key(l4, other_port)];
}

std::uint32_t service_census::flow_count(transport l4, std::uint16_t port) const {
  const auto found = flows_by_port_.find(port_key(l4, port));
  return found == flows_by_port_.end() ? 0 : found->second;
}

bool service_census::first_is_server(transport l4, const endpoint& first,
                                     const endpoint& second) const {
  const bool first_known = servers_.contains({l4, first});
  const bool second_known = servers_.contains({l4, second});
  if (first_known != second_known) return first_known;
  // A client may use one port for many services.
  const auto [low, high] = std::minmax(first.port, second.port);
  if (low < first_unreserved_port && high >= first_ephemeral_port) return first.port == low;
  const auto first_flows = flow_count(l4, first.port);
  const auto second_flows = flow_count(l4, second.port);
  if (first_flows != second_flows) return first_flows > second_flows;
  for (const auto limit : {first_unreserved_port, first_ephemeral_port}) {
    const bool first_below = first.port < limit;
    if (first_below != (second.port < limit)) return first_below;
  }
  return false;  // the endpoint that sends first is usually the client
}

}  // namespace troupe::ingest
