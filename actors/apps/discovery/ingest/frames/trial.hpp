#pragma once

#include <array>

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"

namespace troupe::frames {

[[nodiscard]] inline double ratio_of(std::size_t part, std::size_t whole) {
  return whole == 0 ? 0 : static_cast<double>(part) / static_cast<double>(whole);
}

[[nodiscard]] inline std::size_t mark_bytes(const framing& rule) {
  return rule.starts.empty() ? 0 : rule.starts[0].size();
}

/// The streams of a search, with what all trials need to know about them.
struct trial_input {
  explicit trial_input(std::span<const stream_sample> samples);

  std::vector<stream_sample> streams;
  stream_sample joined;                      // all streams in a row
  std::array<double, 256> byte_ratios = {};  // how often each byte occurs
  bool is_text = false;
};

/// What a rule makes of the streams. It refers to the bytes of the input.
struct trial {
  /// With `may_give_up`, it ends early if the rule skips nearly everything.
  trial(const trial_input& input, framing tried_rule, bool may_give_up = true);

  /// The fraction of the bytes that are in frames. A frame that the beginning or end cuts is left out.
  [[nodiscard]] double coverage() const;
  [[nodiscard]] std::size_t checked_frames() const {
    return rule.checksum ? frames.size() - damaged : 0;
  }
  [[nodiscard]] std::size_t changed_frames() const { return frames.size() - whole_pieces; }
  [[nodiscard]] std::size_t distinct_sizes() const;
  /// Whether it does more than to take bytes from the ends of pieces.
  [[nodiscard]] bool joins_or_splits() const { return !joined.empty() || splits > 0; }

  /// Counts the frames whose checksum holds and is not zero, weighted by the square of the bytes that they
  /// cover. A checksum may hold over several frames too, so bytes alone would not tell.
  [[nodiscard]] double checked_weight() const;
  /// Whether the checksum holds for the beginnings of frames much more often than by chance.
  [[nodiscard]] bool has_checked_beginnings() const;
  /// Whether the first frame is the only one of its size, and its checksum holds only because it covers zeros.
  [[nodiscard]] bool may_begin_with_cut_frame() const;
  /// Whether the stream stops with a right frame that lacks the bytes behind its checksum.
  [[nodiscard]] bool stops_before_end_mark() const;

  /// By how many bits the checksums that hold exceed what the best of all that were tried gets by chance.
  [[nodiscard]] double checksum_bits() const;
  /// How many bits are saved by knowing that frames begin and end alike.
  [[nodiscard]] double likeness_bits(const trial_input& input) const;
  /// How many bits it takes to state the sizes that the rule does not predict.
  [[nodiscard]] double size_bits() const;
  /// By how many bits frames begin with pieces more often than by chance.
  [[nodiscard]] double alignment_bits(const trial_input& input) const;

  /// A frame of several pieces.
  struct joined_frame {
    std::string_view bytes;
    std::size_t first_size = 0;  // its bytes in the first piece
    std::size_t last_size = 0;
    std::size_t pieces = 0;
  };

  framing rule;
  std::vector<std::string_view> frames;
  std::vector<joined_frame> joined;
  std::size_t damaged = 0;
  std::size_t damaged_bytes = 0;
  std::size_t frame_bytes = 0;
  std::size_t skipped_bytes = 0;
  std::size_t edge_bytes = 0;    // skipped ones that may belong to a cut first or last frame
  std::size_t gaps = 0;          // between frames
  std::size_t splits = 0;        // frames that follow another within its piece
  std::size_t strays = 0;        // frames after a gap, until one begins a piece
  std::size_t lone_marks = 0;    // frames that begin with a byte twice, and are followed by it once
  std::size_t aligned = 0;       // frames that begin a piece
  std::size_t whole_pieces = 0;  // frames that are exactly one piece

 private:
  bool cut_stream(const stream_sample& stream, bool may_give_up);
  void count_neighbours(const stream_part& part, bool follows_gap, bool is_first);
  void add_frame(const stream_sample& stream, const stream_part& part);

  bool is_stray_ = false;      // the last frame
  std::string_view trailing_;  // the bytes behind the last frame
};

}  // namespace troupe::frames
