#include "actors/apps/detection/records/exporter_habits.hpp"

#include "actors/apps/detection/base/private_networks.hpp"

namespace troupe::detection {

path_kind path_of(const flow_key& key) {
  const bool is_from_private = is_private_address(key.source);
  if (is_from_private != is_private_address(key.target)) return path_kind::crossing;
  return is_from_private ? path_kind::inner : path_kind::outer;
}

bool is_conversation(const flow_side& side) {
  constexpr float max_header_bytes = 80;
  return (side.flags.value_or(0) & tcp_syn) != 0 && side.packets >= 3 &&
         side.bytes > max_header_bytes * side.packets;
}

void exporter_habits::learn(const flow_side& side) {
  const unsigned flags = side.flags.value_or(0);
  if ((flags & tcp_syn) != 0 && (flags & tcp_ack) != 0 && side.packets >= 3) {
    ++whole_connections_;
    sums_flags_ |= (flags & (tcp_psh | tcp_fin)) != 0;
  }
  if (is_conversation(side) && (flags & (tcp_psh | tcp_fin | tcp_rst)) == 0) ++opening_flags_;
  if ((flags | tcp_psh) == (tcp_ack | tcp_psh) && side.packets == 1) {
    ++lone_packets_;
    if ((flags & tcp_psh) != 0) ++lone_pushes_;
  }
  sees_all_ |= whole_connections_ >= 32 && whole_connections_ >= lone_packets_;
}

void exporter_habits::note_conversation(path_kind path, bool has_reply) {
  path_record& record = paths_.at(static_cast<std::size_t>(path));
  ++(has_reply ? record.answered : record.unmatched);
}

// A sample has packets with and without data. A flood or scan of ACKs has one sort. Short slices have single
// packets too, but a sampler rarely catches both SYNs of a connection.
bool exporter_habits::seems_to_sample() const {
  const std::uint64_t rarer_sort = std::min(lone_pushes_, lone_packets_ - lone_pushes_);
  return !sees_all_ && lone_packets_ >= 16 && lone_packets_ >= 10 * whole_connections_ &&
         lone_packets_ >= 100 * handshakes_ && 20 * rarer_sort >= lone_packets_;
}

bool exporter_habits::has_first_flags() const { return !sums_flags_ && opening_flags_ >= 3; }

// Every recording loses a few replies, at its ends and between slices.
bool exporter_habits::matches_replies(path_kind path) const {
  constexpr std::uint64_t max_stray_conversations = 8;
  const path_record& record = paths_.at(static_cast<std::size_t>(path));
  return record.has_pair && record.unmatched <= record.answered + max_stray_conversations;
}

bool exporter_habits::has_any_pair() const {
  return std::ranges::any_of(paths_, &path_record::has_pair);
}

}  // namespace troupe::detection
