#include "actors/discovery/ingest/cutter.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>

#include "actors/discovery/ingest/framing_choice.hpp"
#include "actors/discovery/ingest/framing_rule.hpp"

namespace troupe::ingest {

namespace {

constexpr auto before_sync = "part of a message whose beginning was not seen";
constexpr auto cut_end = "part of a message whose end was not seen";
constexpr auto no_rule = "bytes that do not follow the group's framing";

}  // namespace

stream_cutter::stream_cutter(framing rule, std::uint32_t message_limit_bytes, options settings)
    : rule_(std::move(rule)),
      limit_(std::max(message_limit_bytes, min_limit_bytes)),
      delivers_strays_(settings.delivers_strays) {
  if (rule_.kind != framing::method::direction_and_pause || rule_.text.empty()) return;
  const result<sender_rules> rules = parse_sender_rules(rule_.text);
  if (!rules) throw std::invalid_argument(rules.error().text);
  for (std::size_t side = 0; side < 2; ++side)
    if (const auto& own = (*rules)[settings.a_is_client ? side : 1 - side])
      sides_[side].frames = std::make_unique<traced_cutter<piece_origin>>(*own);
}

void stream_cutter::drain_frames(bool from_a, bool is_last, const sink& on_message) {
  const auto deliver = [&](std::string_view bytes, part_kind kind, const piece_origin& first) {
    if (kind != part_kind::frame && !delivers_strays_)
      return unused_.add(no_rule, 0, bytes.size(), packet_label(first.origin.packet));
    on_message({.bytes = at_most(as_bytes(bytes), limit_),
                .order = first.order,
                .origin = first.origin,
                .from_a = from_a,
                .wire_bytes = bytes.size()});
  };
  if (const auto& source = sides_[from_a ? 0 : 1].frames) source->drain(is_last, deliver);
}

void stream_cutter::feed(const stream_piece& piece, bool from_a, const sink& on_message) {
  auto& side = sides_[from_a ? 0 : 1];
  if (side.frames) {
    emit(sides_[from_a ? 1 : 0], !from_a, on_message);
    if (piece.gap_before || piece.starts_stream) drain_frames(from_a, true, on_message);
    side.frames->add(as_text(piece.bytes),
                     std::chrono::duration_cast<std::chrono::microseconds>(piece.origin.time),
                     {piece.order, piece.origin});
    return drain_frames(from_a, false, on_message);
  }
  if (piece.gap_before || piece.starts_stream) {
    if (rule_.kind == framing::method::direction_and_pause) {
      emit(side, from_a, on_message);
    } else {
      discard(side, cut_end);
    }
    side.synced = piece.starts_stream;
  }
  switch (rule_.kind) {
    case framing::method::length_prefix: return feed_length_prefixed(piece, from_a, on_message);
    case framing::method::delimiter: return feed_delimited(piece, from_a, on_message);
    case framing::method::preframed:
    case framing::method::datagram:
    case framing::method::direction_and_pause: return feed_without_rule(piece, from_a, on_message);
  }
}

// Without a framing rule, a message ends when the other side sends, at a packet that has the push
// flag and is not full, and at a pause.
void stream_cutter::feed_without_rule(const stream_piece& piece, bool from_a,
                                      const sink& on_message) {
  auto& side = sides_[from_a ? 0 : 1];
  emit(sides_[from_a ? 1 : 0], !from_a, on_message);
  if (piece.origin.time - side.last_time > pause) emit(side, from_a, on_message);
  collect(side, piece.bytes, piece);
  side.last_time = piece.origin.time;
  side.max_piece_bytes = std::max(side.max_piece_bytes, piece.wire_bytes);
  const bool full =
      piece.wire_bytes >= min_full_packet_bytes && piece.wire_bytes == side.max_piece_bytes;
  if (piece.push && !full) emit(side, from_a, on_message);
}

void stream_cutter::feed_length_prefixed(const stream_piece& piece, bool from_a,
                                         const sink& on_message) {
  auto& side = sides_[from_a ? 0 : 1];
  auto bytes = piece.bytes;
  if (!side.synced) {
    side.synced = is_message_start(bytes);
    if (!side.synced)
      return unused_.add(before_sync, 0, bytes.size(), packet_label(piece.origin.packet));
  }
  while (!bytes.empty()) {
    const auto header_bytes = rule_.offset + std::uint64_t{rule_.width};
    const auto goal = side.expected_bytes != 0 ? side.expected_bytes : header_bytes;
    const auto part = at_most(bytes, static_cast<std::size_t>(goal - side.wire_bytes));
    collect(side, part, piece);
    bytes = bytes.subspan(part.size());
    if (side.wire_bytes < goal) return;
    if (side.expected_bytes == 0) {
      const auto length = message_length(rule_, side.pending);
      if (!length) {
        side.synced = false;
        discard(side, no_rule);
        return unused_.add(no_rule, 0, bytes.size(), packet_label(piece.origin.packet));
      }
      side.expected_bytes = *length;
    }
    if (side.wire_bytes == side.expected_bytes) emit(side, from_a, on_message);
  }
}

void stream_cutter::feed_delimited(const stream_piece& piece, bool from_a, const sink& on_message) {
  auto& side = sides_[from_a ? 0 : 1];
  const auto* delimiter = reinterpret_cast<const std::uint8_t*>(rule_.delimiter.data());
  const auto size = rule_.delimiter.size();  // at most four
  const auto expected = static_cast<std::uint32_t>(load({delimiter, size}, size, false));
  const auto mask = ~std::uint32_t{0} >> (32U - 8U * size);
  // Without a handshake, a first packet that ends with the delimiter is taken to begin a message.
  if (side.order == 0 && !piece.gap_before && as_text(piece.bytes).ends_with(rule_.delimiter))
    side.synced = true;
  for (const auto& byte : piece.bytes) {
    collect(side, byte_view(&byte, 1), piece);
    side.last_four_bytes = (side.last_four_bytes << 8U) | byte;
    if (side.wire_bytes < size || (side.last_four_bytes & mask) != expected) continue;
    if (side.synced) {
      emit(side, from_a, on_message);
    } else {
      discard(side, before_sync);
      side.synced = true;
    }
  }
}

// Returns whether a message begins with these bytes: at least one complete message must be in them,
// and the rule must hold for all that follow it.
bool stream_cutter::is_message_start(byte_view bytes) const {
  bool has_complete_message = false;
  while (!bytes.empty()) {
    const auto length = message_length(rule_, bytes);
    if (!length) return false;
    if (*length == 0 || *length > bytes.size()) return has_complete_message;
    bytes = bytes.subspan(*length);
    has_complete_message = true;
  }
  return has_complete_message;
}

void stream_cutter::collect(side_state& side, byte_view bytes, const stream_piece& piece) {
  if (bytes.empty()) return;
  if (side.wire_bytes == 0) {
    side.order = piece.order;
    side.origin = piece.origin;
  }
  side.wire_bytes += bytes.size();
  const auto kept = at_most(bytes, limit_ - std::min<std::size_t>(limit_, side.pending.size()));
  side.pending.insert(side.pending.end(), kept.begin(), kept.end());
}

void stream_cutter::emit(side_state& side, bool from_a, const sink& on_message) {
  if (side.wire_bytes > 0)
    on_message({.bytes = side.pending,
                .order = side.order,
                .origin = side.origin,
                .from_a = from_a,
                .wire_bytes = side.wire_bytes});
  clear(side);
}

void stream_cutter::clear(side_state& side) {
  constexpr std::size_t kept_capacity_bytes = 2048;  // there may be many idle connections
  side.pending.clear();
  if (side.pending.capacity() > kept_capacity_bytes) side.pending.shrink_to_fit();
  side.wire_bytes = 0;
  side.expected_bytes = 0;
}

void stream_cutter::discard(side_state& side, const char* reason) {
  if (side.wire_bytes > 0)
    unused_.add(reason, 1, side.wire_bytes, packet_label(side.origin.packet));
  clear(side);
}

void stream_cutter::finish(const sink& on_message) {
  for (const bool from_a : {true, false}) {
    drain_frames(from_a, true, on_message);
    auto& side = sides_[from_a ? 0 : 1];
    if (rule_.kind == framing::method::direction_and_pause) {
      emit(side, from_a, on_message);
    } else {
      if (side.wire_bytes > 0) side.synced = false;
      discard(side, cut_end);
    }
    free_memory(side.pending);
  }
}

}  // namespace troupe::ingest
