#pragma once

#include "actors/detection/packets/flow_table.hpp"
#include "actors/packets/packet_decoder.hpp"

namespace troupe::detection {

/// Opens the packets of a capture, and passes those of IP to a flow table.
class packet_flows {
 public:
  packet_flows(std::size_t max_flows, record_sink on_record);
  packet_flows(const packet_flows&) = delete;
  packet_flows& operator=(const packet_flows&) = delete;

  void add(const ingest::raw_packet& packet);
  void advance(traffic_time now) { flows_.advance(now); }
  /// Reports all flows, and returns what could not be used.
  [[nodiscard]] std::vector<unused_input> finish();

 private:
  void add_decoded(const ingest::decoded_packet& packet);
  void add_lone_fragment(const ingest::raw_packet& packet);

  flow_table flows_;
  ingest::tally rejected_;
  ingest::packet_decoder decoder_;
  recent_table<bool> first_fragments_{4096};
  std::uint64_t last_decoded_ = 0;  // the number of a packet
};

}  // namespace troupe::detection
