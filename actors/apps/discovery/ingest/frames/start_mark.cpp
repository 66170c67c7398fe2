#include "actors/apps/discovery/ingest/frames/start_mark.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <utility>

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

namespace troupe::frames {
namespace {

constexpr std::size_t max_learnt_bytes = std::size_t{256} << 10U;
constexpr std::size_t max_constant_offset = 16;
// Chance begins one packet in 65,536 with two given bytes, and has four once in 4 GiB.
constexpr std::size_t min_constants = 2;
constexpr std::size_t max_constants = 4;

// What a length makes of the first bytes of some streams.
struct counted_frames {
  void add(const stream_sample& stream, const length_field& length) {
    frame_cutter cutter({.length = length},
                        stream.starts_stream ? packet_start::at_frame : packet_start::unknown);
    const std::string_view all = stream.bytes;
    for (std::size_t begin = 0; const stream_sample::piece& piece : stream.pieces) {
      if (bytes > max_learnt_bytes) break;
      const std::string_view packet = all.substr(begin, piece.end - begin);
      cutter.add(packet);
      bytes += packet.size();
      begin = piece.end;
    }
    while (const std::optional<stream_part> part = cutter.take(false)) {
      if (!part->is_frame || part->is_open) continue;
      frames.push_back(all.substr(part->offset, part->bytes.size()));
      for (const stream_sample::piece& piece :
           std::span(stream.pieces).subspan(part->first_piece, part->pieces - 1))
        continuations.push_back(all.substr(piece.end));
    }
  }

  std::vector<std::string_view> frames;
  std::vector<std::string_view>
      continuations;  // the streams from each packet on that begins within a frame
  std::size_t bytes = 0;
};

}  // namespace

start_mark::start_mark(std::span<const stream_sample* const> streams, const length_field& length) {
  constexpr std::size_t min_frames = 3;
  counted_frames cut;
  for (const stream_sample* stream : streams) cut.add(*stream, length);
  if (cut.frames.size() < min_frames) return;
  learn_constants(cut.frames, length);
  const auto has_mark = [this](std::string_view bytes) { return begins(bytes); };
  if (constants_.size() < min_constants || std::ranges::any_of(cut.continuations, has_mark))
    constants_.clear();
  is_unique_ = constants_.size() == max_constants;  // so that `find` looks within the frames
  is_unique_ = is_unique_ && std::ranges::all_of(cut.frames, [this](std::string_view frame) {
                 return find(frame, 1, true) == frame.size();
               });
}

// Zeros fill data too, so they are no part of a mark.
void start_mark::learn_constants(std::span<const std::string_view> frames,
                                 const length_field& length) {
  for (std::size_t offset = 0; offset < max_constant_offset && constants_.size() < max_constants;
       ++offset) {
    if (offset >= length.offset && offset < length.offset + length.width) continue;
    std::array<std::size_t, 256> counts{};
    for (const std::string_view frame : frames)
      if (offset < frame.size()) ++counts[as_bytes(frame)[offset]];
    const auto* const top = std::max_element(counts.begin() + 1, counts.end());
    if (*top * 10 >= frames.size() * 9)
      constants_.push_back({offset, static_cast<char>(top - counts.begin())});
  }
}

bool start_mark::begins(std::string_view bytes) const {
  return !constants_.empty() && std::ranges::all_of(constants_, [&](const constant& byte) {
    return byte.offset < bytes.size() && bytes[byte.offset] == byte.value;
  });
}

std::size_t start_mark::find(std::string_view bytes, std::size_t from, bool begins_packet) const {
  const std::size_t end = is_unique_ ? bytes.size() : static_cast<std::size_t>(begins_packet);
  for (; from < end; ++from)
    if (begins(bytes.substr(from))) return from;
  return bytes.size();
}

}  // namespace troupe::frames
