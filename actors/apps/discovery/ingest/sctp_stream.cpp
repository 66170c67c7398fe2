#include "actors/apps/discovery/ingest/sctp_stream.hpp"

namespace troupe::ingest {
namespace {

constexpr std::uint8_t data_chunk = 0;
constexpr std::uint8_t interleaved_chunk = 64;
constexpr std::uint32_t data_header_bytes = 16;
constexpr std::uint64_t chunk_overhead_bytes = 128;  // of one map node
constexpr std::size_t parts_limit = 512;

}  // namespace

std::uint64_t sctp_stream::add(byte_view chunks, const packet_origin& origin,
                               const sink& on_message) {
  std::uint64_t unread = 0;
  while (chunks.size() >= 4 && big16(chunks, 2) >= 4) {
    const auto chunk = at_most(chunks, big16(chunks, 2));
    if (chunk[0] == data_chunk && chunk.size() > data_header_bytes) {
      add_data(chunk, origin, on_message);
    } else if (chunk[0] == data_chunk || chunk[0] == interleaved_chunk) {
      unread += chunk.size();
    }
    if (parts_.size() > parts_limit) unread += flush();
    chunks = chunks.subspan(std::min((chunk.size() + 3) / 4 * 4, chunks.size()));
  }
  return unread + chunks.size();
}

void sctp_stream::add_data(byte_view chunk, const packet_origin& origin, const sink& on_message) {
  const auto number = big32(chunk, 4);
  if (std::exchange(recent_numbers_[number % recent_numbers_.size()], number) == number ||
      parts_.contains(number))
    return;
  const bool is_first = (chunk[1] & 2U) != 0;
  const bool is_last = (chunk[1] & 1U) != 0;
  sctp_message message{.bytes = chunk.subspan(data_header_bytes),
                       .wire_bytes = big16(chunk, 2) - data_header_bytes,
                       .payload_protocol = big32(chunk, 12),
                       .origin = origin};
  if ((is_first && is_last) || message.bytes.size() < message.wire_bytes)
    return on_message(message);

  parts_[number] = {.bytes = {message.bytes.begin(), message.bytes.end()},
                    .is_first = is_first,
                    .is_last = is_last,
                    .origin = origin};
  held_bytes_ += message.bytes.size() + chunk_overhead_bytes;
  auto last = number;
  while (!parts_.at(last).is_last)
    if (!parts_.contains(++last)) return;
  auto first = number;
  while (!parts_.at(first).is_first)
    if (!parts_.contains(--first)) return;
  message.origin = parts_.at(first).origin;
  std::vector<std::uint8_t> joined;
  for (auto next = first; next != last + 1; ++next) {
    const auto part = parts_.extract(next);
    joined.insert(joined.end(), part.mapped().bytes.begin(), part.mapped().bytes.end());
    held_bytes_ -= part.mapped().bytes.size() + chunk_overhead_bytes;
  }
  message.bytes = joined;
  message.wire_bytes = static_cast<std::uint32_t>(joined.size());
  on_message(message);
}

std::uint64_t sctp_stream::flush() {
  const auto lost = std::exchange(held_bytes_, 0) - parts_.size() * chunk_overhead_bytes;
  parts_.clear();
  return lost;
}

}  // namespace troupe::ingest
