#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/error.hpp>
#include <troupe/ids.hpp>
#include <troupe/packets.hpp>

namespace troupe {

[[nodiscard]] std::string_view to_string(direction dir) noexcept;  // "c2s", "s2c"

/// Returns "", "UDP", "TCP", "IP", "Ethernet", "SCTP", "CAN" and so on.
[[nodiscard]] std::string_view to_string(transport l4) noexcept;

/// How a stream of bytes was cut into messages.
struct framing {
  enum class method : std::uint8_t {
    preframed,           // the input already contained separate messages (JSONL, hex lines)
    datagram,            // each packet is one message
    length_prefix,       // an integer in each message gives its length, in every stream
    delimiter,           // messages end with the same bytes, in every stream
    direction_and_pause  // fallback: change of direction, push flag, pause
  };

  method kind = method::preframed;
  // For length_prefix: message size in bytes = value of the `width` bytes at `offset` + `bias`.
  std::uint32_t offset = 0;
  std::uint32_t width = 0;
  bool little_endian = false;
  std::int64_t bias = 0;
  std::string delimiter;         // for delimiter: the bytes that end each message
  double explained_share = 1.0;  // fraction of the stream bytes that the rule explains, 0..1
  // The rule in the syntax of `log_options::framing`; empty if the input or its packets show where messages
  // end. It may say more than the members above, which are then only the closest simple rule.
  std::string text = {};
  std::uint64_t skipped_bytes = 0;  // bytes of the streams that are in no frame
  // 0..1, how sure it is that the messages begin and end where their sender meant. It is not calibrated. The
  // confidence of an inferred format is multiplied by it.
  double confidence = 1.0;

  friend bool operator==(const framing&, const framing&) = default;
};

/// Describes the rule on one line: "length prefix: 2 bytes big endian at offset 4 + 6".
[[nodiscard]] std::string describe(const framing& rule);

/// One application message. It refers to bytes that its traffic group owns.
struct message {
  std::uint32_t flow = 0;  // index into traffic_group::flows
  direction dir = direction::client_to_server;
  std::uint32_t offset = 0;  // into traffic_group::bytes
  std::uint32_t size = 0;    // bytes
  // Capture time since the first message of the group. It can be negative in unordered captures.
  duration since_start{0};
  // Origin of the message: packet number in a capture or line number in a text, both from 1.
  std::uint64_t source = 0;

  friend bool operator==(const message&, const message&) = default;
};

/// One packet with payload from the beginning of a flow, as it was on the wire. This is the input
/// of the classifier. TCP segments are in stream order without retransmissions. `offset` and `size`
/// refer to traffic_group::opening_bytes.
struct segment {
  direction dir = direction::client_to_server;
  std::uint32_t offset = 0;
  std::uint32_t size = 0;  // number of bytes kept, at most opening_limit::segment_bytes
  // Payload bytes on the wire according to the IP header, even if the capture cut the packet.
  std::uint32_t wire_size = 0;
  // Position of this packet in its flow, from 1. Packets without payload count as well.
  std::uint32_t packet = 0;

  friend bool operator==(const segment&, const segment&) = default;
};

/// Limits how much of the beginning of a flow is kept for the classifier.
struct opening_limit {
  static constexpr std::uint32_t segments_per_direction = 8;
  static constexpr std::uint32_t segment_bytes = 256;
};

/// A protocol that a header states, so that it need not be guessed from the payload.
struct declared_protocol {
  std::string name;      // "ICMP"; empty if no header states one
  std::string evidence;  // "the IP header has protocol 1"

  friend bool operator==(const declared_protocol&, const declared_protocol&) = default;
};

/// One conversation between two endpoints.
struct flow {
  transport l4 = transport::none;
  std::string client;  // "192.0.2.1:1024", "[2001:db8::1]:53", a MAC address, or "" if unknown
  std::string server;
  bool opener_seen = false;       // the client is known from a handshake
  std::uint64_t packets = 0;      // number of packets, including those without payload
  std::vector<segment> opening;   // the first packets with payload, in order
  std::uint16_t client_port = 0;  // 0 if the transport has no ports
  std::uint16_t server_port = 0;
  declared_protocol declared = {};

  friend bool operator==(const flow&, const flow&) = default;
};

struct traffic_group;

/// How a group is related to the groups around and within it; see docs/guides/layers.md.
struct group_layers {
  /// The outermost group, and each layer that was opened: {"TCP/8883", "TLS", "MQTT home/meter"}. The name of the
  /// group is these, joined by " / ". It is empty if the messages were not taken out of another group.
  std::vector<std::string> path = {};
  /// "TLS", "HTTP", "WebSocket", "MQTT", "zlib", "gzip" or "base64" if most of the group's own bytes are that
  /// protocol, so that they are of little interest; else empty.
  std::string carrier = {};
  /// What stayed encrypted, why, and what to do, as one line for people. It is empty if nothing did.
  std::string encrypted = {};
  /// The messages were encrypted on the wire.
  bool is_decrypted = false;
  /// The group that the messages were taken out of, or null.
  std::shared_ptr<const traffic_group> outer = {};
  /// For each message of an inner group, a number that orders it among those of the same packet in other groups.
  std::vector<std::uint64_t> ranks = {};

  friend bool operator==(const group_layers&, const group_layers&) = default;
};

/// All traffic of one service endpoint, which is the input of one discovery request. A group does
/// not change after it was built. It is shared by pointer, also between threads, and never copied.
struct traffic_group {
  // "UDP/53", "VXLAN 7 / TCP/502", "CAN/0x123", or the name of a text file up to its first dot.
  std::string name;
  transport l4 = transport::none;
  std::uint16_t server_port = 0;  // 0 means none
  framing frames;
  std::vector<flow> flows;
  std::vector<message> messages;            // in capture order
  std::vector<std::uint8_t> bytes;          // the bytes of all messages
  std::vector<std::uint8_t> opening_bytes;  // the bytes of all opening segments
  std::uint64_t messages_seen = 0;          // including messages that were sampled away
  std::uint64_t bytes_seen = 0;
  std::vector<unused_input> unused;
  // The capture time at which `message::since_start` is zero; in captures, since 1970 in UTC.
  duration start_time{0};
  std::vector<field_hint> hints = {};
  // The tunnels that the traffic came through, outermost first: "GRE / VXLAN 7". `name` begins with them.
  std::string tunnels = {};
  group_layers layers = {};
  // The times come from a log that writes its clock without a zone, and were taken as UTC.
  bool lacks_time_zone = false;

  [[nodiscard]] std::span<const std::uint8_t> payload(const message& m) const {
    return std::span(bytes).subspan(m.offset, m.size);
  }
  [[nodiscard]] std::span<const std::uint8_t> payload(const segment& s) const {
    return std::span(opening_bytes).subspan(s.offset, s.size);
  }
};

using traffic_group_ptr = std::shared_ptr<const traffic_group>;

/// Checks a group that a program has built itself: each message and each opening segment must lie
/// within its bytes, and belong to a flow. Returns `bad_input` with the position of the first
/// defect. `read_capture` returns valid groups only.
[[nodiscard]] error check(const traffic_group& group);

/// Hashes everything in a group that can change a result: messages, directions, flows, times, hints,
/// openings, ports and declared protocols. Names and addresses do not matter.
[[nodiscard]] content_hash hash_of(const traffic_group& group);

}  // namespace troupe
