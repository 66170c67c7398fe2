#pragma once

#include "actors/discovery/ingest/logs/frame_checksum.hpp"
#include "actors/discovery/ingest/logs/log_parser.hpp"

namespace troupe::logs {

/// Pieces are not joined to more than this.
inline constexpr std::size_t max_frame_bytes = 4096;

/// How frames begin and end.
struct frame_rule {
  std::string mark;
  // The size of a frame is `bias` plus the number of `width` bytes at `offset`. If the width is 0, a frame
  // ends before the next mark, and must have its checksum if there is one.
  std::size_t offset = 0;
  std::size_t width = 0;
  bool little_endian = false;
  std::size_t bias = 0;
  bool begins_within_lines = true;
  bool ignores_lines =
      true;  // They end anywhere, so the next mark is also sought within one that fits no frame.
  std::optional<frame_checksum> checksum = {};

  /// Returns for example "the start mark a5 5a, the length at 3 and SUM-8".
  [[nodiscard]] std::string description() const;
};

/// A frame, or bytes that fit none.
struct stream_part {
  log_record record;  // with the line, the time and the direction of its first byte
  bool is_frame = false;
  bool begins_line = false;
  std::vector<std::size_t> piece_sizes;  // its bytes in each line
};

/// Cuts the lines of one sender into frames. No byte is lost: what fits no frame stays as the log has it.
class frame_stream {
 public:
  /// `rule` must outlive the stream.
  explicit frame_stream(const frame_rule& rule) : rule_(rule) {}

  void add(log_record line);
  /// Returns `nullopt` if further bytes are needed. With `is_last`, all bytes are given out.
  [[nodiscard]] std::optional<stream_part> take(bool is_last);
  [[nodiscard]] bool empty() const { return pieces_.empty(); }

 private:
  struct piece {
    log_record marks;      // without its bytes
    std::size_t size = 0;  // of the bytes that were not taken yet
  };

  [[nodiscard]] std::string_view rest() const { return std::string_view(bytes_).substr(taken_); }
  /// These return 0 if there is no frame, and `nullopt` if that is still open.
  [[nodiscard]] std::optional<std::size_t> size_by_length() const;
  [[nodiscard]] std::optional<std::size_t> size_by_mark(bool is_last);
  [[nodiscard]] bool may_begin_frame(std::size_t offset) const;
  [[nodiscard]] stream_part cut(std::size_t size, bool is_frame);

  const frame_rule& rule_;
  std::string bytes_;
  std::size_t taken_ = 0;
  std::deque<piece> pieces_;
  bool is_within_piece_ = false;
  std::size_t searched_bytes_ = 0;   // of the rest, for the next mark
  std::size_t searched_pieces_ = 0;  // the pieces that have these bytes
};

}  // namespace troupe::logs
