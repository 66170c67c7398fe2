#include "actors/apps/packets/fragments.hpp"

#include <algorithm>
#include <utility>

namespace troupe::ingest {

namespace {

constexpr std::uint32_t datagram_limit_bytes = 65'535;  // RFC 791, 3.1; RFC 8200, 4.5
constexpr std::size_t part_overhead_bytes = 96;         // of one map node

}  // namespace

std::optional<reassembled_datagram> fragment_table::add(const ip_packet& packet,
                                                        std::uint64_t number, duration time) {
  // Addresses and id identify an IPv6 datagram (RFC 8200, section 4.5). In IPv4, the protocol is
  // part of the identification too.
  const key datagram_key{packet.source, packet.destination, packet.part->id,
                         packet.source.is_v4() ? packet.protocol : std::uint8_t{0},
                         packet.tunnels};
  auto found = waiting_.find(datagram_key);
  if (found == waiting_.end()) {
    found = waiting_.emplace(datagram_key, datagram{}).first;
    found->second.first_packet = number;
    found->second.time = time;
    found->second.protocol = packet.protocol;
    age_.emplace_back(datagram_key, number);
    if (age_.size() > 4 * limits_.datagrams) forget_finished();
  }
  auto& partial = found->second;
  ++partial.fragments;
  if (packet.part->offset == 0) partial.protocol = packet.protocol;
  store(partial, packet);

  std::uint32_t covered = 0;
  for (const auto& [offset, bytes] : partial.parts) {
    if (offset != covered) break;
    covered += static_cast<std::uint32_t>(bytes.size());
  }
  if (partial.end && covered >= *partial.end) {
    auto joined = join(datagram_key, partial);
    waiting_.erase(found);
    return joined;
  }
  while (waiting_.size() > limits_.datagrams || held_bytes_ > limits_.bytes) give_up_oldest();
  return std::nullopt;
}

void fragment_table::store(datagram& partial, const ip_packet& packet) {
  const auto begin = packet.part->offset;
  const auto end = begin + packet.wire_bytes;
  if (end > datagram_limit_bytes) return;  // "ping of death": the datagram stays incomplete
  if (!packet.part->more_follow && !partial.end) partial.end = end;
  auto bytes = packet.payload;
  auto offset = begin;
  while (!bytes.empty()) {
    auto next = partial.parts.upper_bound(offset);
    if (next != partial.parts.begin()) {
      const auto& previous = *std::prev(next);
      const auto previous_end = previous.first + static_cast<std::uint32_t>(previous.second.size());
      if (previous_end > offset) {
        const auto overlap = std::min<std::size_t>(previous_end - offset, bytes.size());
        bytes = bytes.subspan(overlap);
        offset += static_cast<std::uint32_t>(overlap);
        continue;
      }
    }
    const auto gap = next == partial.parts.end() ? bytes.size() : std::size_t{next->first} - offset;
    const auto piece = at_most(bytes, gap);
    partial.parts.emplace_hint(next, offset, std::vector<std::uint8_t>(piece.begin(), piece.end()));
    held_bytes_ += piece.size() + part_overhead_bytes;
    bytes = bytes.subspan(piece.size());
    offset += static_cast<std::uint32_t>(piece.size());
  }
}

reassembled_datagram fragment_table::join(const key& datagram_key, datagram& partial) {
  reassembled_datagram joined;
  joined.source = std::get<0>(datagram_key);
  joined.destination = std::get<1>(datagram_key);
  joined.tunnels = std::get<std::string>(datagram_key);
  joined.protocol = partial.protocol;
  joined.first_packet = partial.first_packet;
  joined.time = partial.time;
  joined.fragments = partial.fragments;
  bool contiguous = true;
  for (const auto& [offset, bytes] : partial.parts) {
    held_bytes_ -= bytes.size() + part_overhead_bytes;
    joined.received_bytes += bytes.size();
    contiguous = contiguous && offset == joined.bytes.size();
    if (contiguous) joined.bytes.insert(joined.bytes.end(), bytes.begin(), bytes.end());
  }
  // Without the last fragment the length is unknown, so the largest possible one is assumed.
  joined.wire_bytes = partial.end.value_or(datagram_limit_bytes);
  joined.bytes.resize(std::min<std::size_t>(joined.bytes.size(), joined.wire_bytes));
  return joined;
}

void fragment_table::forget_finished() {
  std::erase_if(age_, [this](const auto& entry) {
    const auto found = waiting_.find(entry.first);
    return found == waiting_.end() || found->second.first_packet != entry.second;
  });
}

void fragment_table::give_up_oldest() {
  for (bool given_up = false; !given_up && !age_.empty(); age_.pop_front()) {
    const auto found = waiting_.find(age_.front().first);
    if (found == waiting_.end() || found->second.first_packet != age_.front().second) continue;
    given_up_.push_back(join(found->first, found->second));
    waiting_.erase(found);
    given_up = true;
  }
}

std::vector<reassembled_datagram> fragment_table::take_incomplete(bool include_waiting) {
  while (include_waiting && !waiting_.empty()) give_up_oldest();
  return std::exchange(given_up_, {});
}

}  // namespace troupe::ingest
