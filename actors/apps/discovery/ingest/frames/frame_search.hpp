#pragma once

#include <span>

#include "actors/apps/discovery/ingest/frames/frame_cutter.hpp"

namespace troupe::frames {

/// The beginning of what one sender sent, without gaps. It may begin and end within a frame.
struct stream_sample {
  /// The search for marks and checksums looks at no more than this, of all streams together.
  static constexpr std::size_t max_bytes = 32'768;

  struct piece {
    std::size_t end = 0;  // in `bytes`
    piece_time time = {};
    bool ends_turn = false;  // The next packet comes from the other side, or there is none.
  };

  /// Adds a piece, or as much of it as fits into `max_bytes`.
  void add(std::string_view piece_bytes, piece_time time = {});
  [[nodiscard]] bool is_full() const { return bytes.size() >= max_bytes; }

  std::string bytes = {};
  std::vector<piece> pieces = {};
  bool starts_stream = false;  // `bytes` begins with the first byte of a connection
};

/// TCP's default maximum segment size (RFC 9293, section 3.7.1). A shorter packet is never full.
inline constexpr std::uint32_t min_full_packet_bytes = 536;

/// How well a bare length or delimiter fits the packets of TCP.
struct packet_fit {
  framing rule = {};
  double explained_ratio = 0;  // of the bytes
  double confirmed_ratio = 0;  // of the frames, that end with a packet
};

struct search_options {
  /// True for lines and packets, which are frames unless something else explains more. False for a raw
  /// recording, the rows of a dump and single bytes, whose ends mean nothing.
  bool pieces_may_be_frames = true;
  /// True where many short packets follow each other, as from a serial bridge. Their ends then prove little.
  bool ends_may_be_arbitrary = false;
  /// From `packet_candidates`. They compete with the rules that the samples suggest.
  std::vector<packet_fit> packet_fits = {};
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
  std::size_t flaws = 0;               // gaps between frames, and frames with a wrong checksum
  double chance_cuts = 0;              // how many to expect in so many bytes
  std::optional<packet_fit> fit = {};  // set if the rule rests on the packets
  double evidence_bits = 0;            // how much less likely chance is than the rule
  /// Why the frames may be wrong, as a clause for a warning. It is empty if there is no doubt.
  std::string doubt = {};
  bool may_be_shifted =
      false;  // The only doubt is whether constant bytes end a frame or begin the next.
  /// Many frames go on in the next piece, and most begin within one.
  bool ignores_pieces = false;
};

/// Finds the framing that explains most of these streams, which must be of the same kind of sender.
[[nodiscard]] finding find_framing(std::span<const stream_sample> streams,
                                   const search_options& options = {});

/// Says how well a rule fits, such as one that the user stated.
[[nodiscard]] finding evaluate_framing(std::span<const stream_sample> streams, const framing& rule);

}  // namespace troupe::frames
