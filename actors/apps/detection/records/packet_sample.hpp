// Single packets that a switch has sampled: sFlow 5, and the sections of frames in IPFIX.
#pragma once

#include "actors/apps/detection/records/netflow_record.hpp"
#include "actors/apps/detection/records/sensed_flow.hpp"

namespace troupe::detection {

/// Returns a flow of one packet without its times, or `nullopt` if the header is not that of IP.
[[nodiscard]] std::optional<flow_record> flow_of_header(byte_view header, bool has_ethernet,
                                                        float sampling);

[[nodiscard]] bool is_sflow(byte_view bytes);
/// The size of the first of several datagrams, which is more than is there if it is cut.
[[nodiscard]] std::size_t sflow_size(byte_view bytes);

struct sflow_losses {
  std::uint64_t samples = 0;  // of packets without a header of IP
  std::uint64_t bytes = 0;
};

/// sFlow has no date. Without `arrival`, the time is that since the start of the agent. Counters are skipped.
[[nodiscard]] result<sflow_losses> read_sflow(byte_view datagram,
                                              std::optional<traffic_time> arrival,
                                              const sensed_sink& sink);

}  // namespace troupe::detection
