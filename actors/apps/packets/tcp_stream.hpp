#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>
#include "actors/files/bytes.hpp"

namespace troupe::ingest {

/// The packet that carried some bytes, and its time.
struct packet_origin {
  std::uint64_t packet = 0;       // 1-based, in the capture
  std::uint64_t flow_packet = 0;  // 1-based, in the flow
  duration time{0};               // since the Unix epoch
};

/// The payload of one TCP packet.
struct tcp_segment {
  std::uint32_t sequence = 0;
  byte_view bytes;               // as captured
  std::uint32_t wire_bytes = 0;  // at least bytes.size()
  bool push = false;
  packet_origin origin;
};

/// Bytes in stream order. All of them are from one segment, so a message may end where they end.
struct stream_piece {
  byte_view bytes;
  std::uint32_t wire_bytes = 0;
  bool push = false;
  bool gap_before = false;     // bytes of the stream are missing before these
  bool starts_stream = false;  // begins with the first byte after the handshake
  std::uint64_t order = 0;     // capture position; never decreases within a stream
  packet_origin origin;
};

/// Puts the segments of one direction of a TCP connection in order. Where segments overlap, the
/// bytes that came first are kept. A hole in the stream is given up when the other side has
/// acknowledged bytes behind it (so the capture missed them), when more than `budget_bytes` wait
/// behind it, or at the end. Bytes that come for it later are only counted.
///
/// Without a SYN, the first segment of the capture need not be the first of the stream. So the first few
/// segments wait. Still earlier bytes that come after that are delivered between two gaps.
///
/// libtins' DataTracker is not used, because it does not keep packet boundaries, push flags and
/// packet numbers, which framing and the classifier need, and supports neither gaps nor a limit.
class tcp_stream {
 public:
  using sink = std::function<void(const stream_piece&)>;
  enum class verdict : std::uint8_t {
    used,          // delivered, or held until a hole is filled
    repeated,      // all bytes were seen before
    before_start,  // older than the stream's handshake, or than bytes that can still be used
    outside,       // its sequence number is too far from the stream
  };

  explicit tcp_stream(std::uint64_t budget_bytes) : budget_bytes_(budget_bytes) {}

  /// Takes a SYN with this sequence number. A new connection on the same ports restarts the stream.
  void begin(std::uint32_t sequence, const sink& on_piece);
  verdict add(const tcp_segment& segment, const sink& on_piece);
  /// Returns how many bytes since the last call came for holes that had already been given up.
  [[nodiscard]] std::uint64_t take_late_bytes() noexcept { return std::exchange(late_bytes_, 0); }
  /// Takes an acknowledgement: the other side has all bytes before `sequence`.
  void acknowledge(std::uint32_t sequence, const sink& on_piece);
  /// Ends the wait for earlier segments of a stream without a SYN, because the other side has responded.
  void settle_start(const sink& on_piece);
  /// Gives up all holes and delivers the segments behind them.
  void flush(const sink& on_piece);

  [[nodiscard]] std::uint64_t held_bytes() const noexcept { return held_bytes_; }

 private:
  struct held_segment {
    std::vector<std::uint8_t> bytes;
    std::uint32_t wire_bytes = 0;
    bool push = false;
    packet_origin origin;
  };

  [[nodiscard]] std::uint64_t unwrap(std::uint32_t sequence) const noexcept;
  void deliver(byte_view bytes, std::uint32_t wire_bytes, bool push, const packet_origin& origin,
               const sink& on_piece);
  void deliver_contiguous(const sink& on_piece);
  void skip_hole(const sink& on_piece);
  [[nodiscard]] bool deliver_earlier(std::uint64_t position, const tcp_segment& segment,
                                     const sink& on_piece);
  void deliver_or_hold(std::uint64_t position, tcp_segment fresh, const sink& on_piece);
  void move_start(std::uint64_t position) noexcept;
  void hold(std::uint64_t position, const tcp_segment& segment);
  void restart(std::uint32_t sequence, bool handshake) noexcept;
  void count_late(std::uint64_t begin, std::uint64_t end) noexcept;

  std::uint64_t budget_bytes_;
  bool started_ = false;
  bool handshake_ = false;
  bool awaits_start_ = false;  // Nothing was delivered yet, and earlier bytes may still come.
  // The bytes that `deliver_earlier` has delivered lie between these positions.
  std::pair<std::uint64_t, std::uint64_t> earlier_;
  bool gap_ = false;         // bytes are missing before the next piece
  std::uint64_t start_ = 0;  // stream position of the first byte
  std::uint64_t next_ = 0;   // stream position of the next byte to deliver
  std::uint32_t next_sequence_ = 0;
  std::uint64_t order_ = 0;
  std::uint32_t packets_since_hole_ = 0;
  std::uint32_t stray_next_ = 0;  // end of the last segment that was `outside`
  bool has_stray_ = false;
  std::map<std::uint64_t, held_segment> held_;
  std::uint64_t held_bytes_ = 0;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> holes_;  // given up; begin and end
  std::uint64_t late_bytes_ = 0;
};

}  // namespace troupe::ingest
