#pragma once

#include "actors/apps/detection/base/recent_table.hpp"
#include "actors/apps/detection/packets/open_flow.hpp"

namespace troupe::detection {

/// Turns packets into flow records. Each flow is reviewed every 5 seconds from its first packet. It is
/// reported if it is closed, unanswered, 15 seconds idle or 60 seconds old; later packets become a
/// continuation. A review depends only on the traffic's time, so a file gives what the live run gave.
class flow_table {
 public:
  flow_table(std::size_t max_flows, record_sink on_record)
      : flows_(max_flows), on_record_(std::move(on_record)) {}

  /// Does the reviews that are due. If the time leaps back by more than 5 minutes, all flows end.
  void advance(traffic_time now);
  void add(flow_packet packet);
  /// Reports and forgets all flows.
  void finish();

  /// Flows that were reported early, because the table was full.
  [[nodiscard]] std::uint64_t evicted() const { return evicted_; }
  /// Packets whose payload came while the memory for openings was used up.
  [[nodiscard]] std::uint64_t dropped_payloads() const { return dropped_payloads_; }

 private:
  struct entry {
    open_flow flow;
    traffic_time review{0};
  };

  void report(open_flow& flow);
  void end_oldest();
  [[nodiscard]] open_flow& flow_of(const flow_packet& packet);

  recent_table<entry> flows_;  // in the order of their reviews
  record_sink on_record_;
  traffic_time now_{0};
  std::size_t kept_bytes_ = 0;
  std::uint64_t evicted_ = 0;
  std::uint64_t dropped_payloads_ = 0;
};

}  // namespace troupe::detection
