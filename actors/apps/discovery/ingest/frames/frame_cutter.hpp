#pragma once

#include <deque>
#include <memory>

#include "actors/apps/discovery/ingest/frames/framing.hpp"
#include "actors/apps/discovery/ingest/frames/start_mark.hpp"

namespace troupe::frames {

class frame_check;

/// The time of a piece since any fixed moment, if it is known.
using piece_time = std::optional<std::chrono::microseconds>;

/// A frame, or bytes that fit none.
struct stream_part {
  std::string_view bytes;  // valid until the next `add`
  bool is_frame = false;
  bool is_damaged = false;        // a frame between its neighbours whose checksum is wrong
  std::uint64_t offset = 0;       // in the stream
  std::uint64_t first_piece = 0;  // how many pieces were added before the one with its first byte
  bool begins_piece = false;
  bool ends_piece = false;
  std::size_t pieces = 1;   // how many have bytes of it
  bool is_open = false;     // The frame goes on in the next part.
  bool is_padding = false;  // It fills up the last piece of a frame.
};

/// What is known about the first byte of a stream of packets.
enum class packet_start : std::uint8_t { at_frame, unknown };

/// Cuts the bytes of one sender into frames. It may begin within a frame, and finds the next one after noise.
/// Every byte is given out once and in order, and the parts do not depend on when `take` is called.
class frame_cutter {
 public:
  explicit frame_cutter(framing rule);
  /// For a bare length or end mark that the packets confirm, in a stream without gaps. No frame then waits for the
  /// next. It may have megabytes, so its bytes are given out as they arrive. Out of step, a length is taken where a
  /// packet has a whole frame, and at `mark`.
  frame_cutter(framing rule, packet_start start, start_mark mark = {});

  /// Takes bytes 00 or ff from a frame to the end of its piece for padding, behind which the next frame is expected.
  /// It has no effect unless frames have a mark and a known size, since such bytes could else belong to one.
  void allow_padding() {
    allows_padding_ = !rule_.starts.empty() && (rule_.length || rule_.size > 0);
  }

  /// Adds a line, a packet or a block of a recording. An empty one only counts for `first_piece`.
  void add(std::string_view piece, piece_time time = {});
  /// Returns `nullopt` if further bytes are needed: a frame may wait for the next ones to confirm it. With
  /// `is_last`, all bytes are given out; use it at the end and at a gap. More may be added afterwards.
  [[nodiscard]] std::optional<stream_part> take(bool is_last);

  /// Whether the next byte is expected to begin or continue a frame.
  [[nodiscard]] bool is_in_step() const { return follows_frame_; }
  [[nodiscard]] bool empty() const { return taken_ == bytes_.size(); }
  [[nodiscard]] std::size_t pending_bytes() const { return bytes_.size() - taken_; }
  [[nodiscard]] std::uint64_t skipped_bytes() const { return skipped_bytes_; }

 private:
  struct piece_end {
    std::uint64_t offset = 0;  // in the stream
    std::uint64_t index = 0;
    piece_time time = {};
  };
  class reader;

  [[nodiscard]] std::optional<stream_part> take_counted(std::string_view rest);
  [[nodiscard]] std::optional<stream_part> take_delimited(std::string_view rest);
  [[nodiscard]] std::size_t padding_bytes(std::size_t position) const;
  [[nodiscard]] stream_part cut(std::size_t size, bool is_frame, bool is_damaged);

  framing rule_;
  start_mark mark_;
  std::shared_ptr<const frame_check> checksum_;
  std::string bytes_;
  std::size_t taken_ = 0;     // of `bytes_`
  std::uint64_t offset_ = 0;  // of the first byte that was not taken, in the stream
  std::deque<piece_end> pieces_;
  std::uint64_t added_pieces_ = 0;
  std::uint64_t skipped_bytes_ = 0;
  std::size_t awaited_bytes_ = 0;  // Nothing can be decided before the rest has so many.
  std::size_t open_bytes_ = 0;     // that a frame with a length still lacks
  bool trusts_packets_ = false;
  bool allows_padding_ = false;
  bool begins_piece_ = true;
  bool follows_frame_ = false;
  bool begins_stream_ = true;
};

}  // namespace troupe::frames
