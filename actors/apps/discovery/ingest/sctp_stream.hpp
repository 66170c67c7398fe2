#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "actors/apps/packets/tcp_stream.hpp"

namespace troupe::ingest {

struct sctp_message {
  byte_view bytes;               // valid only during the call that delivers it
  std::uint32_t wire_bytes = 0;  // more than the bytes if the capture cut it
  std::uint32_t payload_protocol = 0;
  packet_origin origin;
};

/// Takes the user messages of all streams out of one direction of an SCTP association (RFC 9260). A packet may
/// have several chunks. A message may have several chunks too, whose sequence numbers (TSN) are consecutive.
/// Messages are delivered when they are complete, and recent retransmissions are skipped.
class sctp_stream {
 public:
  using sink = std::function<void(const sctp_message&)>;

  /// Returns the number of bytes that could not be read: damaged chunks, and interleaved data (RFC 8260).
  [[nodiscard]] std::uint64_t add(byte_view chunks, const packet_origin& origin,
                                  const sink& on_message);
  /// A new association may use the same sequence numbers again.
  void begin_association() { recent_numbers_ = {}; }
  /// Gives up the incomplete messages, and returns the number of their bytes.
  [[nodiscard]] std::uint64_t flush();
  [[nodiscard]] std::uint64_t held_bytes() const noexcept { return held_bytes_; }

 private:
  struct message_part {
    std::vector<std::uint8_t> bytes;
    bool is_first = false;
    bool is_last = false;
    packet_origin origin;
  };

  void add_data(byte_view chunk, const packet_origin& origin, const sink& on_message);

  std::array<std::optional<std::uint32_t>, 64> recent_numbers_;  // indexed by their lowest bits
  std::map<std::uint32_t, message_part> parts_;                  // by TSN
  std::uint64_t held_bytes_ = 0;
};

}  // namespace troupe::ingest
