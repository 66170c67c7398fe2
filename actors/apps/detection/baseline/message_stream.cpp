#include "actors/apps/detection/baseline/message_stream.hpp"

#include "actors/apps/detection/base/flow_record.hpp"

namespace troupe::detection {

message_stream::message_stream(const framing& rule, std::size_t max_usual_bytes, sink receiver)
    : rule_(rule),
      max_usual_bytes_(max_usual_bytes),
      sink_(std::move(receiver)),
      cutter_(rule, max_held_bytes, {.delivers_strays = true}) {}

ingest::tcp_stream::sink message_stream::pieces_of(bool from_client) {
  return [this, from_client](const ingest::stream_piece& piece) { add_piece(piece, from_client); };
}

void message_stream::add(const ingest::decoded_packet& packet, bool from_client) {
  const unsigned flags = packet.tcp_header[13];
  ingest::tcp_segment segment{.sequence = ingest::big32(packet.tcp_header, 4),
                              .bytes = packet.payload,
                              .wire_bytes = packet.wire_bytes,
                              .push = (flags & tcp_psh) != 0,
                              .origin = packet.origin};
  ingest::tcp_stream& own = sides_[from_client ? 0 : 1].stream;
  ingest::tcp_stream& other = sides_[from_client ? 1 : 0].stream;
  if (segment.wire_bytes > 0) other.settle_start(pieces_of(!from_client));
  if ((flags & tcp_syn) != 0) {
    own.begin(segment.sequence++, pieces_of(from_client));
    sink_.on_gap();
  }
  if ((flags & tcp_ack) != 0)
    other.acknowledge(ingest::big32(packet.tcp_header, 8), pieces_of(!from_client));
  own.add(segment, pieces_of(from_client));
}

bool message_stream::has_impossible_length(const ingest::stream_piece& piece) const {
  constexpr std::size_t min_full_segment = 536;
  if (rule_.kind != framing::method::length_prefix) return false;
  const std::optional<std::uint64_t> length = ingest::message_length(rule_, piece.bytes);
  return !length || (*length > std::max(piece.bytes.size(), max_usual_bytes_) && piece.push &&
                     piece.bytes.size() < min_full_segment);
}

void message_stream::add_piece(ingest::stream_piece piece, bool from_client) {
  side& sender = sides_[from_client ? 0 : 1];
  const bool is_cut = piece.bytes.size() < piece.wire_bytes;
  piece.gap_before = std::exchange(sender.is_lost, is_cut) || piece.gap_before;
  if (piece.gap_before || is_cut) {
    sender.open_bytes.reset();
    sink_.on_gap();
  }
  if (is_cut) return;
  if (piece.starts_stream) sender.open_bytes = 0;
  if (sender.open_bytes == 0U && has_impossible_length(piece)) {
    sink_.on_message({.bytes = piece.bytes,
                      .origin = piece.origin,
                      .from_a = from_client,
                      .wire_bytes = piece.wire_bytes});
    return;
  }
  std::uint64_t ended_bytes = 0;
  bool is_expected = true;
  cutter_.feed(piece, from_client, [&](const ingest::cut_message& item) {
    ended_bytes += item.wire_bytes;
    is_expected = sink_.on_message(item) && is_expected;
  });
  if (rule_.kind != framing::method::length_prefix) return;
  if (sender.open_bytes || ended_bytes == piece.bytes.size())
    sender.open_bytes = sender.open_bytes.value_or(0) + piece.bytes.size() - ended_bytes;
  sender.is_lost = !is_expected && sender.open_bytes != 0U;
}

void message_stream::finish() {
  sides_[0].stream.flush(pieces_of(true));
  sides_[1].stream.flush(pieces_of(false));
  cutter_.finish(sink_.on_message);
}

std::size_t message_stream::held_bytes() const {
  return sides_[0].stream.held_bytes() + sides_[1].stream.held_bytes() + cutter_.pending_bytes();
}

}  // namespace troupe::detection
