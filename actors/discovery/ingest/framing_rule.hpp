#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include "actors/packets/bytes.hpp"

namespace troupe::ingest {

/// A part of one direction of a TCP stream without gaps, from which a framing rule is learnt.
struct stream_sample {
  std::vector<std::uint8_t> bytes;
  struct packet_end {
    std::uint32_t offset = 0;  // end of a packet's payload in `bytes`
    bool ends_turn = false;    // the next packet comes from the other side, or there is none
    duration time{0};
  };
  std::vector<packet_end> packet_ends;
  bool starts_stream = false;  // `bytes` begins with the connection's first byte
  bool from_client = true;
};

/// If a length field has a larger value, the framing rule does not apply.
inline constexpr std::uint64_t max_message_bytes = std::uint64_t{16} << 20U;

/// Returns the length of the message at the beginning of `bytes` by a length-prefix rule. 0 means
/// that more bytes are needed, `nullopt` that the rule does not apply here.
[[nodiscard]] std::optional<std::uint64_t> message_length(const framing& rule, byte_view bytes);

/// Finds the rule that cuts all of these streams into messages. The streams may begin and end
/// inside a message. A rule needs evidence: several messages of different lengths whose ends agree
/// with the packets that carried them. If there is no such rule, returns `direction_and_pause`.
[[nodiscard]] framing learn_framing(const std::vector<stream_sample>& streams);

/// Returns the fraction of the messages of a length prefix or a delimiter that end where a packet ends.
[[nodiscard]] double confirmed_ratio(const framing& rule, const std::vector<stream_sample>& streams);

/// Returns a length prefix or a delimiter in the syntax of --framing, and an empty text for other kinds.
[[nodiscard]] std::string simple_rule_text(const framing& rule);

}  // namespace troupe::ingest
