// The two halves of `read_capture`. A live stream uses them on different threads.
#pragma once

#include "actors/apps/discovery/ingest/log_group.hpp"
#include "actors/apps/discovery/ingest/traffic_builder.hpp"

namespace troupe::ingest {

/// An input whose form was recognised.
struct packet_input {
  std::string encodings;                // "gzip, ", or empty
  std::unique_ptr<byte_reader> reader;  // null for an interface
  std::unique_ptr<capture_file> packets;

  /// Describes the input after `packet_count` packets were taken from it.
  [[nodiscard]] ingest_report report(std::uint64_t packet_count) const;
  /// Returns how the messages of a log or a recording were cut so far.
  [[nodiscard]] framing frames() const;
};

/// Reads as much as is needed to recognise the form. Errors begin with `name`.
[[nodiscard]] result<packet_input> open_input(std::unique_ptr<byte_source> source,
                                              const std::string& name, std::uint64_t limit_bytes,
                                              const log_options& log = {},
                                              const std::function<bool()>& is_late = {});

/// Builds groups from packets and from the messages of logs. Call `add` for each, then `finish` once.
class group_collector {
 public:
  /// The group of a log is named after the input's `name`. Without `cuts_packets`, only logs and TCP are framed.
  group_collector(const std::string& name, const ingest_options& options, bool cuts_packets = true);

  void add(const raw_packet& packet);
  /// See `traffic_builder::take_groups`. The messages of a log stay until `finish`.
  [[nodiscard]] std::vector<traffic_group_ptr> take_groups() { return builder_.take_groups(); }
  [[nodiscard]] std::size_t flow_count() const noexcept { return builder_.flow_count(); }
  /// Returns the groups, and the input's report with additions. `frames` is for the group of a log. If a stated
  /// framing fits no group, there are none, and the last warning says so.
  [[nodiscard]] ingest_result finish(ingest_report report, framing frames = {});

 private:
  ingest_options options_;
  traffic_builder builder_;
  log_group log_;
  bool cuts_packets_;
};

/// Is `read_capture` for a caller that goes on to look at single packets, so only logs and TCP are framed.
[[nodiscard]] result<ingest_result> read_with_whole_packets(const std::string& path,
                                                            const ingest_options& options);

/// Explains why an input with this report gave no group.
[[nodiscard]] error nothing_usable(const std::string& name, const ingest_report& report);

}  // namespace troupe::ingest
