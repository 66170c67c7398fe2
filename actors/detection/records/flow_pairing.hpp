#pragma once

#include <deque>
#include <map>
#include <set>

#include "actors/detection/base/flow_record.hpp"

namespace troupe::detection {

/// Joins the two directions of a flow, which NetFlow exports as two records, and decides who began it.
/// Flows leave in the order in which they came. One that stays alone counts as unanswered only if its exporter
/// has shown both directions of another flow and does not sample.
class flow_pairing {
 public:
  static constexpr traffic_time max_wait = std::chrono::seconds(15);
  static constexpr std::size_t max_waiting = 65'536;

  struct origin {
    std::string exporter;
    traffic_time export_time{0};
    bool is_sampled = false;
  };

  explicit flow_pairing(record_sink sink) : sink_(std::move(sink)) {}

  /// `flow.received` is missing, unless the exporter has joined the directions itself.
  void add(flow_record flow, const origin& from);
  /// Waits for no partner any longer.
  void flush();

 private:
  using pairing_key = std::tuple<address, address, std::uint16_t, std::uint16_t, std::uint8_t>;
  struct waiting_flow {
    flow_record flow;
    origin from;
  };

  void release_oldest();

  record_sink sink_;
  std::deque<waiting_flow> waiting_;
  std::map<pairing_key, waiting_flow*> unpaired_;
  std::set<std::string> two_way_exporters_;
};

}  // namespace troupe::detection
