#pragma once

#include <algorithm>
#include <deque>
#include <utility>

#include "actors/apps/discovery/ingest/frames/frame_cutter.hpp"

namespace troupe::ingest {

enum class part_kind : std::uint8_t {
  frame,
  open_frame,   // bytes of a frame that goes on
  stray_piece,  // a whole line or packet that fits no frame
  stray_bytes,  // a part of one
  padding,      // see `frame_cutter::allow_padding`
};

/// The reasons under which a group counts bytes that are in no frame.
inline constexpr std::string_view unframed_reason = "bytes that do not follow the group's framing";
inline constexpr std::string_view padding_reason = "padding behind frames";

/// Cuts the pieces of one sender into frames, and remembers where each piece came from.
template <class Origin>
class traced_cutter {
 public:
  explicit traced_cutter(frames::framing rule) : cutter_(std::move(rule)) {
    cutter_.allow_padding();
  }
  traced_cutter(frames::framing rule, frames::packet_start start, frames::start_mark mark)
      : cutter_(std::move(rule), start, std::move(mark)) {}

  void add(std::string_view bytes, frames::piece_time time, Origin origin) {
    if (bytes.empty()) return;
    cutter_.add(bytes, time);
    pieces_.push_back({std::move(origin), bytes.size(), bytes.size()});
  }

  /// Calls `on_part(bytes, kind, origin of the first byte)` for all that is decided, or with `is_last` for all.
  template <class Function>
  void drain(bool is_last, const Function& on_part) {
    while (const std::optional<frames::stream_part> part = cutter_.take(is_last)) {
      count_flaws(*part);
      const part_kind kind = part->is_open ? part_kind::open_frame : part_kind::frame;
      if (part->is_frame) on_part(part->bytes, kind, pieces_.front().origin);
      use_up_pieces(*part, on_part);
    }
  }

  /// Counts the gaps between frames, and the frames with a wrong checksum.
  [[nodiscard]] std::uint64_t flaws() const { return flaws_; }
  /// Counts the frames with a wrong checksum, including the one that `drain` is giving out.
  [[nodiscard]] std::uint64_t damaged_frames() const { return damaged_frames_; }
  [[nodiscard]] bool is_in_step() const { return cutter_.is_in_step(); }
  [[nodiscard]] std::size_t pending_bytes() const {
    return cutter_.pending_bytes() + pieces_.size() * sizeof(piece);
  }

 private:
  struct piece {
    Origin origin;
    std::size_t size = 0;
    std::size_t open_bytes = 0;  // not given out yet
  };

  template <class Function>
  void use_up_pieces(const frames::stream_part& part, const Function& on_stray) {
    for (std::string_view rest = part.bytes; !rest.empty();) {
      piece& first = pieces_.front();
      const std::string_view bytes = rest.substr(0, first.open_bytes);
      const part_kind kind =
          bytes.size() == first.size ? part_kind::stray_piece : part_kind::stray_bytes;
      if (!part.is_frame)
        on_stray(bytes, part.is_padding ? part_kind::padding : kind, first.origin);
      rest.remove_prefix(bytes.size());
      first.open_bytes -= bytes.size();
      if (first.open_bytes == 0) pieces_.pop_front();
    }
  }

  void count_flaws(const frames::stream_part& part) {
    if (part.is_padding) return;
    if (part.is_damaged || (part.is_frame && follows_gap_)) ++flaws_;
    if (part.is_damaged) ++damaged_frames_;
    follows_gap_ = !part.is_frame && has_frame_;
    has_frame_ |= part.is_frame;
  }

  frames::frame_cutter cutter_;
  std::deque<piece> pieces_;
  bool has_frame_ = false;
  bool follows_gap_ = false;
  std::uint64_t flaws_ = 0;
  std::uint64_t damaged_frames_ = 0;
};

}  // namespace troupe::ingest
