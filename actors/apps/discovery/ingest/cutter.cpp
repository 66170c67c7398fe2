#include "actors/apps/discovery/ingest/cutter.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

#include "actors/apps/discovery/ingest/framing_choice.hpp"

namespace troupe::ingest {

namespace {

constexpr auto before_sync = "part of a message whose beginning was not seen";
constexpr auto cut_end = "part of a message whose end was not seen";

// Chance gives a length of 16 bits at least this value in 15 of 16 cases.
constexpr std::uint64_t min_overrun_bytes = 4096;
constexpr std::uint32_t min_overruns = 4;

frames::length_field length_field_of(const framing& rule) {
  return {.offset = rule.offset,
          .width = rule.width,
          .little_endian = rule.little_endian,
          .bias = rule.bias};
}

frames::piece_time time_of_piece(const stream_piece& piece) {
  return std::chrono::duration_cast<std::chrono::microseconds>(piece.origin.time);
}

}  // namespace

std::optional<std::uint64_t> message_length(const framing& rule, byte_view bytes) {
  return frames::stated_size(length_field_of(rule), as_text(bytes));
}

stream_cutter::stream_cutter(const framing& rule, std::uint32_t message_limit_bytes,
                             options settings)
    : limit_(std::max(message_limit_bytes, min_limit_bytes)), settings_(std::move(settings)) {
  if (rule.kind == framing::method::length_prefix) packet_rule_ = {.length = length_field_of(rule)};
  if (rule.kind == framing::method::delimiter) packet_rule_ = {.end = rule.delimiter};
  if (rule.kind != framing::method::direction_and_pause || rule.text.empty()) return;
  const result<sender_rules> rules = parse_sender_rules(rule.text);
  if (!rules) throw std::invalid_argument(rules.error().text);
  // A varint alone is a length prefix, for which `framing` has no members.
  if (const auto& both = (*rules)[0]; both && both == (*rules)[1] && both->length &&
                                      both->length->is_varint &&
                                      *both == frames::framing{.length = both->length}) {
    packet_rule_ = both;
    return;
  }
  for (std::size_t side = 0; side < 2; ++side)
    if (const auto& own = (*rules)[settings_.a_is_client ? side : 1 - side])
      sides_[side].frames = std::make_unique<traced_cutter<piece_origin>>(*own);
}

void stream_cutter::drain_frames(bool from_a, bool is_last, const sink& on_message) {
  const auto deliver = [&](std::string_view bytes, part_kind kind, const piece_origin& first) {
    if (kind != part_kind::frame && !settings_.delivers_strays)
      return unused_.add(kind == part_kind::padding ? padding_reason : unframed_reason, 0,
                         bytes.size(), packet_label(first.origin.packet));
    on_message({.bytes = at_most(as_bytes(bytes), limit_),
                .order = first.order,
                .origin = first.origin,
                .from_a = from_a,
                .wire_bytes = bytes.size()});
  };
  if (const auto& source = sides_[from_a ? 0 : 1].frames) source->drain(is_last, deliver);
}

void stream_cutter::feed(const stream_piece& piece, bool from_a, const sink& on_message) {
  if (packet_rule_) return feed_by_packets(piece, from_a, on_message);
  auto& side = sides_[from_a ? 0 : 1];
  emit(sides_[from_a ? 1 : 0], !from_a, on_message);
  if (!side.frames) return feed_without_rule(piece, from_a, on_message);
  if (piece.gap_before || piece.starts_stream) drain_frames(from_a, true, on_message);
  side.frames->add(as_text(piece.bytes), time_of_piece(piece), {piece.order, piece.origin});
  drain_frames(from_a, false, on_message);
}

// Without a framing rule, a message ends when the other side sends, at a packet that has the push
// flag and is not full, and at a pause.
void stream_cutter::feed_without_rule(const stream_piece& piece, bool from_a,
                                      const sink& on_message) {
  auto& side = sides_[from_a ? 0 : 1];
  if (piece.gap_before || piece.starts_stream || piece.origin.time - side.last_time > pause)
    emit(side, from_a, on_message);
  collect(side, piece.bytes, {piece.order, piece.origin});
  side.last_time = piece.origin.time;
  side.max_piece_bytes = std::max(side.max_piece_bytes, piece.wire_bytes);
  const bool full =
      piece.wire_bytes >= frames::min_full_packet_bytes && piece.wire_bytes == side.max_piece_bytes;
  if (piece.push && !full) emit(side, from_a, on_message);
}

void stream_cutter::begin_cutting(const frames::framing& rule, const stream_piece& piece,
                                  bool from_a) {
  auto& side = sides_[from_a ? 0 : 1];
  // Without a handshake, a first packet that ends with the delimiter is taken to begin a message.
  side.synced |= !rule.end.empty() && side.order == 0 && !piece.gap_before &&
                 as_text(piece.bytes).ends_with(rule.end);
  frames::start_mark mark;
  if (settings_.marks) mark = (*settings_.marks)[from_a == settings_.a_is_client ? 0 : 1];
  side.frames = std::make_unique<traced_cutter<piece_origin>>(
      rule, side.synced ? frames::packet_start::at_frame : frames::packet_start::unknown,
      std::move(mark));
}

void stream_cutter::feed_by_packets(const stream_piece& piece, bool from_a,
                                    const sink& on_message) {
  auto& side = sides_[from_a ? 0 : 1];
  if (piece.gap_before || piece.starts_stream) {
    drop_open_message(side);
    side.synced = piece.starts_stream;
  }
  if (!side.frames) begin_cutting(*packet_rule_, piece, from_a);
  side.frames->add(as_text(piece.bytes), time_of_piece(piece), {piece.order, piece.origin});
  const bool is_pushed = piece.push && piece.wire_bytes < frames::min_full_packet_bytes;
  side.frames->drain(false, [&](std::string_view bytes, part_kind kind, const piece_origin& first) {
    const bool is_frame = kind == part_kind::frame || kind == part_kind::open_frame;
    const bool was_synced = std::exchange(side.synced, is_frame);
    if (is_frame) collect(side, as_bytes(bytes), first);
    if (is_frame && is_pushed) side.pushed_bytes += bytes.size();
    if (kind == part_kind::frame && packet_rule_->length) count_overrun(side);
    if (kind == part_kind::frame) emit(side, from_a, on_message);
    if (is_frame) return;
    side.order = first.order;
    has_impossible_length_ |= was_synced;
    unused_.add(was_synced ? unframed_reason : before_sync, was_synced ? 1 : 0, bytes.size(),
                packet_label(first.origin.packet));
  });
  side.synced = side.frames->is_in_step();
  // There may be many idle connections.
  if (side.wire_bytes == 0 && side.frames->pending_bytes() == 0) side.frames.reset();
  if (!side.frames) side.overruns = 0;
  has_overrun_packets_ |= side.overruns >= min_overruns;
}

void stream_cutter::count_overrun(side_state& side) {
  if (side.wire_bytes >= min_overrun_bytes && side.pushed_bytes * 2 > side.wire_bytes)
    ++side.overruns;
}

void stream_cutter::drop_open_message(side_state& side) {
  if (!side.frames) return;
  side.frames->drain(true, [&](std::string_view bytes, part_kind, const piece_origin& first) {
    collect(side, as_bytes(bytes), first);
  });
  unused_.add(cut_end, 1, side.wire_bytes, packet_label(side.origin.packet));
  clear(side);
  side.frames.reset();
  side.synced = false;
}

void stream_cutter::collect(side_state& side, byte_view bytes, const piece_origin& first) {
  if (bytes.empty()) return;
  if (side.wire_bytes == 0) {
    side.order = first.order;
    side.origin = first.origin;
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
  side.pushed_bytes = 0;
}

void stream_cutter::finish(const sink& on_message) {
  for (const bool from_a : {true, false}) {
    auto& side = sides_[from_a ? 0 : 1];
    if (packet_rule_) drop_open_message(side);
    drain_frames(from_a, true, on_message);
    emit(side, from_a, on_message);
    free_memory(side.pending);
  }
}

}  // namespace troupe::ingest
