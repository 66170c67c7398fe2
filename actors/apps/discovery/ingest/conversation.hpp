#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/ingest/cutter.hpp"
#include "actors/apps/discovery/ingest/sctp_stream.hpp"
#include "actors/apps/packets/decoded_packet.hpp"
#include "actors/apps/packets/tcp_stream.hpp"

namespace troupe::ingest {

struct sctp_state {
  sctp_stream streams[2];              // sent by endpoint `a`, sent by endpoint `b`
  std::uint32_t payload_protocol = 0;  // the first one that was stated
};

/// A piece of a TCP stream that waits until the framing rule of its group is known.
struct held_piece {
  stream_piece piece;  // without its bytes, which are in `tcp_state::held_bytes`
  std::uint32_t size = 0;
  bool from_a = true;
};

/// The two streams of a TCP connection and the pieces that wait to be cut into messages.
struct tcp_state {
  explicit tcp_state(std::uint64_t budget_bytes)
      : streams{tcp_stream(budget_bytes), tcp_stream(budget_bytes)} {}

  tcp_stream streams[2];  // sent by endpoint `a`, sent by endpoint `b`
  std::vector<held_piece> held_pieces;
  std::vector<std::uint8_t> held_bytes;
  std::optional<stream_cutter> cutter;
};

/// A segment of a flow's opening, while it is not known yet which endpoint is the client.
struct opening_segment {
  segment kept;
  std::uint64_t order = 0;
  bool from_a = true;
};

/// One flow while it is being read.
struct conversation {
  std::uint32_t id = 0;  // in order of their first packets
  service_key key;       // provisional until all input was read
  endpoint a;            // the endpoint that sent first
  endpoint b;
  std::optional<bool> a_is_server;  // set only if a handshake or a header shows it
  std::uint64_t packets = 0;
  std::uint64_t messages = 0;  // including those that were sampled away
  std::uint64_t bytes = 0;
  std::vector<opening_segment> opening;
  std::vector<std::uint8_t> opening_bytes;
  std::unique_ptr<tcp_state> tcp;
  std::unique_ptr<sctp_state> sctp;
  std::string_view tunnel_protocol;  // see `decoded_packet`
  bool is_opened = false;            // A layer within it has messages.
  /// The id of the flow that takes over its messages at the end. It must have the same key by then.
  std::optional<std::uint32_t> merged_into;

  /// Bytes that wait because earlier or later ones are missing.
  [[nodiscard]] std::uint64_t held_bytes() const noexcept {
    if (sctp) return sctp->streams[0].held_bytes() + sctp->streams[1].held_bytes();
    return tcp ? tcp->streams[0].held_bytes() + tcp->streams[1].held_bytes() : 0;
  }
};

[[nodiscard]] inline bool a_is_client(const conversation& flow) {
  return !flow.a_is_server.value_or(flow.b.port != flow.key.number);
}

}  // namespace troupe::ingest
