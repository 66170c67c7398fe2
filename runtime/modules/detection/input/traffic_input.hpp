// From files, bytes and interfaces to flow records.
#pragma once

#include <stop_token>

#include <troupe/discovery/capture.hpp>
#include "actors/detection/base/flow_record.hpp"

namespace troupe::ingest {
struct raw_packet;
}  // namespace troupe::ingest

namespace troupe::detection {

/// Sets `protocol` and `protocol_confidence` of a record from its openings.
using protocol_namer = std::function<void(flow_record&)>;

struct input_options {
  record_sink on_record = {};
  /// Sees each packet of a capture and each message of a log, in order. It may be empty, like the rest.
  std::function<void(const ingest::raw_packet&)> on_packet = {};
  /// Is called when a live input has nothing to read, so that waiting records can be evaluated.
  std::function<void()> on_idle = {};
  /// For `watch_interface`: the time since 1970 by the clock with which the kernel stamps packets.
  std::function<duration()> wall_time = {};
  protocol_namer name_protocol = {};
  progress_callback on_progress = {};
  std::stop_token stop = {};
  log_options log = {};
  std::size_t max_open_flows = 1'000'000;
  std::uint64_t limit_bytes = 0;  // after unpacking; 0 means no limit
};

struct input_report {
  std::string format = {};
  std::uint64_t packets = 0;
  std::uint64_t records = 0;
  std::vector<unused_input> unused = {};
  std::string problem = {};  // why reading ended early; empty if it did not
};

/// Reads a capture, a log of messages or a log of flows, packed or not. "-" is the standard input.
[[nodiscard]] result<input_report> read_traffic(const std::string& path,
                                                const input_options& options);
[[nodiscard]] result<input_report> read_traffic(byte_view bytes, const std::string& name,
                                                const input_options& options);
/// Captures until `options.stop` is requested. `filter` has the syntax of pcap-filter(7).
[[nodiscard]] result<input_report> watch_interface(const std::string& name,
                                                   const std::string& filter,
                                                   const input_options& options);

}  // namespace troupe::detection
