#pragma once

#include "actors/apps/discovery/ingest/conversation.hpp"
#include "actors/apps/discovery/ingest/cutter.hpp"
#include "actors/apps/discovery/ingest/framing_choice.hpp"

namespace troupe::ingest {

/// The parts of the streams of a group between their gaps, in the order of their connections.
struct tcp_samples {
  std::vector<frames::stream_sample> streams = {};
  std::vector<bool> from_client = {};  // for each stream
  bool is_complete = false;            // No bytes follow them.
};

struct tcp_framing {
  framing rule = {};
  framing_choice choice = {};  // empty for a length prefix and a delimiter
  std::uint64_t flaws = 0;     // that the cutting has met
  // The rule was found, and most of its messages end with a packet.
  bool expects_packet_ends = false;
  bool has_overrun_packets = false;  // in any connection
  // About the directions that a stated rule does not fit.
  std::vector<std::string> notes = {};
  std::shared_ptr<const sender_marks> marks = {};  // for a length prefix
};

/// Adds the held pieces of one flow to the samples from which a framing rule is learnt.
void add_stream_samples(const conversation& flow, tcp_samples& samples);

/// Returns how many of the bytes that a cutter has left are no padding.
[[nodiscard]] std::uint64_t skipped_bytes_of(stream_cutter& cutter);

/// Decides how the streams of a group are cut. `stated` is a valid value of --framing, or empty. A direction whose
/// samples it does not fit is cut without a rule.
[[nodiscard]] tcp_framing choose_tcp_framing(const tcp_samples& samples, std::string_view stated);

}  // namespace troupe::ingest
