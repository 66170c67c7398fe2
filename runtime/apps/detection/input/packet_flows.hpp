#pragma once

#include "actors/apps/detection/packets/flow_table.hpp"
#include "actors/apps/detection/records/netflow_reader.hpp"
#include "actors/apps/packets/packet_decoder.hpp"

namespace troupe::detection {

/// Opens the packets of a capture, and passes those of IP to a flow table.
class packet_flows {
 public:
  packet_flows(std::size_t max_flows, record_sink on_record);
  packet_flows(const packet_flows&) = delete;
  packet_flows& operator=(const packet_flows&) = delete;

  /// If the capture begins with a datagram of NetFlow, IPFIX or sFlow, all such datagrams go to `exports`, and
  /// are no traffic. In any other capture they are, since whoever can send one could make up flows.
  void pass_exports_to(netflow_reader& exports) { exports_ = &exports; }
  [[nodiscard]] bool has_exports() const noexcept { return has_exports_.value_or(false); }
  /// Says how to read the exports that were taken for traffic; empty if there was none.
  [[nodiscard]] std::string export_hint() const;

  void add(const ingest::raw_packet& packet);
  void advance(traffic_time now) { flows_.advance(now); }
  /// Reports all flows, and returns what could not be used.
  [[nodiscard]] std::vector<unused_input> finish();

 private:
  void add_decoded(const ingest::decoded_packet& packet);
  [[nodiscard]] bool takes_export(const ingest::decoded_packet& packet);
  void add_lone_fragment(const ingest::raw_packet& packet);

  flow_table flows_;
  ingest::tally rejected_;
  ingest::packet_decoder decoder_;
  recent_table<bool> first_fragments_{4096};
  netflow_reader* exports_ = nullptr;
  std::optional<bool> has_exports_;
  std::uint64_t passed_exports_ = 0;
  std::uint16_t export_port_ = 0;
  std::uint64_t last_decoded_ = 0;  // the number of a packet
};

}  // namespace troupe::detection
