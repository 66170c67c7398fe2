#pragma once

#include "actors/discovery/ingest/framing_rule.hpp"

namespace troupe::ingest {

struct tcp_framing {
  framing rule = {};
  std::string description = {};  // of a rule that the search found or the user stated
  std::string doubt = {};
  std::string doubt_with_noise = {};  // replaces it if bytes are skipped between frames
};

/// Decides how the streams of a group are cut. A length or a delimiter that agrees with the ends of packets
/// is taken as it is, because it also works for messages of megabytes. All other streams go to the search for
/// frames. `stated` is a valid value of --framing, or empty.
[[nodiscard]] tcp_framing choose_tcp_framing(const std::vector<stream_sample>& streams,
                                             std::string_view stated);

}  // namespace troupe::ingest
