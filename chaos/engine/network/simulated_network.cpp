#include "chaos/engine/network/simulated_network.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <set>
#include <utility>

namespace troupe::chaos {
namespace {

constexpr duration first_retransmission = std::chrono::milliseconds(200);
constexpr std::string_view host_prefix = "host-";

}  // namespace

std::string simulated_network::address_of(std::size_t host) {
  return concat({host_prefix, std::to_string(host), ":7000"});
}

void simulated_network::detach(std::size_t host) {
  owners_.erase(host);
  std::set<std::uint64_t> open;
  for (const auto& [socket, state] : sockets_) {
    if (state.host == host) open.insert(socket);
  }
  for (const auto socket : open) close(socket);
}

std::optional<duration> simulated_network::pass(std::size_t from, std::size_t to) {
  const auto reverse = cuts_.find({to, from});
  const bool is_stalled =
      reverse != cuts_.end() && events_.now() - reverse->second >= first_retransmission;
  if (is_stalled || cuts_.contains({from, to}) || (loss > 0 && random_.chance(loss)))
    return std::nullopt;
  return transit ? transit(from, to) : duration{0};
}

std::uint64_t simulated_network::connect(std::size_t host, const std::string& address) {
  const auto socket = last_socket_ += 2;
  const auto name = address.substr(0, address.find(':'));
  sockets_[socket] = {
      host, parse_number<std::size_t>(name.substr(name.find('-') + 1)).value_or(SIZE_MAX)};
  events_.after(latency() * 3, [this, socket] { try_connect(socket); });
  return socket;
}

void simulated_network::try_connect(std::uint64_t socket) {
  const auto found = sockets_.find(socket);
  if (found == sockets_.end() || found->second.is_closed) return;
  const auto from = found->second.host;
  const auto to = found->second.peer_host;
  if (!pass(from, to) || !pass(to, from))
    return events_.after(std::chrono::seconds(1), [this, socket] { try_connect(socket); });
  if (!owners_.contains(to)) {
    close(socket);
    return owners_.at(from)->closed(socket);
  }
  sockets_[socket + 1] = {to, from};
  owners_.at(to)->accepted(socket + 1, concat({host_prefix, std::to_string(from)}));
}

void simulated_network::send(std::uint64_t socket, std::string_view bytes) {
  ++sent_segments;
  sent_bytes += bytes.size();
  enqueue(socket, std::string(bytes));
}

void simulated_network::close(std::uint64_t socket) { enqueue(socket, std::nullopt); }

void simulated_network::enqueue(std::uint64_t socket, std::optional<std::string> segment) {
  const auto found = sockets_.find(socket);
  if (found == sockets_.end() || found->second.is_closed) return;
  auto& state = found->second;
  state.is_closed = !segment;
  state.unsent.push_back(std::move(segment));
  if (state.unsent.size() == 1)
    events_.after(latency(), [this, socket] { transmit(socket, first_retransmission); });
}

void simulated_network::transmit(std::uint64_t socket, duration timeout) {
  const auto& state = sockets_.at(socket);
  const auto delay = pass(state.host, state.peer_host);
  if (!delay)
    return events_.after(timeout, [this, socket, timeout] { transmit(socket, 2 * timeout); });
  if (*delay == duration{0}) return deliver(socket);
  events_.after(*delay, [this, socket] { deliver(socket); });
}

void simulated_network::deliver(std::uint64_t socket) {
  auto& state = sockets_.at(socket);
  const auto peer_socket = socket ^ 1U;
  for (auto& segment : std::exchange(state.unsent, {})) {
    if (!segment) sockets_.erase(socket);
    const auto peer = sockets_.find(peer_socket);
    if (peer == sockets_.end() || peer->second.is_closed) continue;
    auto& owner = *owners_.at(peer->second.host);
    if (segment) {
      owner.received(peer_socket, *std::move(segment));
    } else {
      close(peer_socket);
      owner.closed(peer_socket);
    }
  }
}

}  // namespace troupe::chaos
