#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/ingest/traced_cutter.hpp"
#include "actors/apps/packets/tally.hpp"
#include "actors/apps/packets/tcp_stream.hpp"

namespace troupe::ingest {

/// A message cut out of a TCP stream. `bytes` is valid only during the call that delivers it.
struct cut_message {
  byte_view bytes;
  std::uint64_t order = 0;
  packet_origin origin;  // of the first byte
  bool from_a = true;
  std::uint64_t wire_bytes = 0;  // full length; `bytes` is shorter if it is over the limit
};

/// Returns the length of the message at the beginning of `bytes` by a length-prefix rule. 0 means
/// that more bytes are needed, `nullopt` that the rule does not apply here.
[[nodiscard]] std::optional<std::uint64_t> message_length(const framing& rule, byte_view bytes);

/// The marks of the client's messages and of the server's.
using sender_marks = std::array<frames::start_mark, 2>;

/// Cuts both directions of one TCP connection into messages by a framing rule that was learnt
/// before. Bytes that belong to no complete message, because the beginning or the end of the stream
/// was not captured, are counted in `unused`. Holds at most one message per direction in memory.
class stream_cutter {
 public:
  using sink = std::function<void(const cut_message&)>;

  struct options {
    bool a_is_client = true;  // The rule may differ between the directions.
    /// If true, bytes between the frames of `framing::text` are messages too, and not unused.
    bool delivers_strays = false;
    /// They show where a length prefix goes on behind a gap. All connections of a group share them.
    std::shared_ptr<const sender_marks> marks = {};
  };

  stream_cutter(const framing& rule, std::uint32_t message_limit_bytes)
      : stream_cutter(rule, message_limit_bytes, options()) {}
  stream_cutter(const framing& rule, std::uint32_t message_limit_bytes, options settings);

  /// Longer than the delays between the packets of one write, shorter than the pauses of people and
  /// most timers.
  static constexpr duration pause = std::chrono::milliseconds(200);

  /// Smallest limit of a message: the header with its length field must fit.
  static constexpr std::uint32_t min_limit_bytes = 64;

  void feed(const stream_piece& piece, bool from_a, const sink& on_message);
  /// Ends the incomplete messages and frees their memory. If more pieces follow, cutting continues
  /// where the next message begins.
  void finish(const sink& on_message);

  /// Bytes of messages that are not complete yet.
  [[nodiscard]] std::uint64_t pending_bytes() const noexcept {
    std::uint64_t bytes = 0;
    for (const side_state& side : sides_)
      bytes += side.pending.capacity() + (side.frames ? side.frames->pending_bytes() : 0);
    return bytes;
  }
  /// Counts the gaps between the frames of `framing::text`, and those with a wrong checksum. A length prefix has
  /// one flaw if it ever was impossible where a message had to begin.
  [[nodiscard]] std::uint64_t flaws() const noexcept {
    std::uint64_t count = has_impossible_length_ ? 1 : 0;
    for (const side_state& side : sides_) count += side.frames ? side.frames->flaws() : 0;
    return count;
  }
  /// Whether a length prefix has led through many packets that look like messages, and to the end of none. Nearly
  /// every 16 bits are a possible length, so nothing else shows that the bytes no longer follow it.
  [[nodiscard]] bool has_overrun_packets() const noexcept { return has_overrun_packets_; }
  [[nodiscard]] tally& unused() noexcept { return unused_; }

 private:
  struct piece_origin {
    std::uint64_t order = 0;
    packet_origin origin;
  };
  struct side_state {
    // Set if there is a rule. For a length prefix or a delimiter, it is only set within a message.
    std::unique_ptr<traced_cutter<piece_origin>> frames;
    std::vector<std::uint8_t> pending;  // the message that is being collected
    std::uint64_t wire_bytes = 0;       // its length so far; `pending` stops at the limit
    std::uint64_t pushed_bytes = 0;     // those of them from short packets with the push flag
    std::uint64_t order = 0;
    packet_origin origin;
    std::uint32_t max_piece_bytes = 0;
    std::uint32_t overruns = 0;  // long messages of such packets, since one ended with a packet
    duration last_time{0};
    bool synced = false;  // the next byte begins a message
  };

  void drain_frames(bool from_a, bool is_last, const sink& on_message);
  void feed_without_rule(const stream_piece& piece, bool from_a, const sink& on_message);
  void begin_cutting(const frames::framing& rule, const stream_piece& piece, bool from_a);
  void feed_by_packets(const stream_piece& piece, bool from_a, const sink& on_message);
  static void count_overrun(side_state& side);
  void drop_open_message(side_state& side);
  void collect(side_state& side, byte_view bytes, const piece_origin& first);
  void emit(side_state& side, bool from_a, const sink& on_message);
  static void clear(side_state& side);

  std::optional<frames::framing> packet_rule_;  // a length prefix or a delimiter
  std::uint32_t limit_;
  options settings_;
  bool has_impossible_length_ = false;
  bool has_overrun_packets_ = false;
  std::array<side_state, 2> sides_;
  tally unused_;
};

}  // namespace troupe::ingest
