#pragma once

#include <span>

#include "actors/discovery/ingest/frames/frame_cutter.hpp"

namespace troupe::frames {

/// The beginning of what one sender sent, without gaps. It may begin and end within a frame.
struct stream_sample {
  /// The search looks at no more than this, of all streams together.
  static constexpr std::size_t max_bytes = 32'768;

  struct piece {
    std::size_t end = 0;  // in `bytes`
    piece_time time = {};
  };

  /// Adds a piece, or as much of it as fits into `max_bytes`.
  void add(std::string_view piece_bytes, piece_time time = {});
  [[nodiscard]] bool is_full() const { return bytes.size() >= max_bytes; }

  std::string bytes = {};
  std::vector<piece> pieces = {};
};

struct search_options {
  /// True for lines and packets, which are frames unless something else explains more. False for a raw
  /// recording, the rows of a dump and single bytes, whose ends mean nothing.
  bool pieces_may_be_frames = true;
  /// Rules from elsewhere, which compete with those that the search finds.
  std::vector<framing> proposals = {};
};

/// A framing and what it makes of the samples.
struct finding {
  /// `lines` if the pieces stay as they are: nothing explains more, or the best rule changes none of them.
  /// `nullopt` if the pieces cannot be frames and no rule is evident, as for random bytes.
  std::optional<framing> rule = {};
  std::size_t frames = 0;
  std::size_t checked_frames = 0;  // those whose checksum holds
  std::size_t changed_frames = 0;  // those that are not exactly one piece
  std::size_t bytes = 0;
  std::size_t skipped_bytes = 0;
  double evidence_bits = 0;  // how much less likely chance is than the rule
  /// Why the frames may be wrong, as a clause for a warning. It is empty if there is no doubt.
  std::string doubt = {};
  bool may_be_shifted =
      false;  // The only doubt is whether constant bytes end a frame or begin the next.
};

/// Returns the doubt that noise between the frames of a rule raises, or nothing if the rule is safe against it.
[[nodiscard]] std::string doubt_after_noise(const framing& rule);

/// Finds the framing that explains most of these streams, which must be of the same kind of sender.
[[nodiscard]] finding find_framing(std::span<const stream_sample> streams,
                                   const search_options& options = {});

/// Says how well a rule fits, such as one that the user stated.
[[nodiscard]] finding evaluate_framing(std::span<const stream_sample> streams, const framing& rule);

}  // namespace troupe::frames
