// From files, bytes and interfaces to flow records.
#pragma once

#include <stop_token>

#include <troupe/discovery/capture.hpp>
#include "actors/apps/detection/records/time_zone.hpp"

namespace troupe::ingest {
struct raw_packet;
}  // namespace troupe::ingest

namespace troupe::detection {

class record_order;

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
  /// For one of several files: gets the records in place of `on_record`, and the caller finishes it. A capture
  /// goes to `on_record` all the same if `on_packet` is set.
  record_order* recording = nullptr;
  bool skips_other_files = false;  // What has no flows is no error, but a report with `is_skipped`.
  time_zone zone = {};             // of the dates in tables that name none
  std::string decimal_mark =
      {};  // of tables: "point" or "comma"; empty means that their cells decide
};

struct input_report {
  std::string format = {};
  std::uint64_t packets = 0;
  std::uint64_t records = 0;
  std::vector<unused_input> unused = {};
  std::string problem = {};  // why reading ended early; empty if it did not
  std::vector<std::string> notes = {};
  std::uint64_t bytes = 0;         // after unpacking
  std::uint64_t unused_bytes = 0;  // For a capture, this is estimated from the number of packets.
  bool is_skipped = false;
};

/// Whether these are the first bytes of pcap or pcapng.
[[nodiscard]] bool begins_like_capture(std::string_view bytes);

/// Passes the flows of a recording on, and adds what there is to say about it to `report`.
void finish_recording(record_order& recording, const input_options& options, input_report& report);

/// Reads a capture, a log of messages or a log of flows, packed or not. The flows of a log come in the order of
/// their start. "-" is the standard input, whose flows are passed on as they arrive.
[[nodiscard]] result<input_report> read_traffic(const std::string& path,
                                                const input_options& options);
[[nodiscard]] result<input_report> read_traffic(byte_view bytes, const std::string& name,
                                                const input_options& options);
/// Captures until `options.stop` is requested. `filter` has the syntax of pcap-filter(7).
[[nodiscard]] result<input_report> watch_interface(const std::string& name,
                                                   const std::string& filter,
                                                   const input_options& options);

}  // namespace troupe::detection
