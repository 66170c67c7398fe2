#pragma once

#include "actors/detection/records/flow_log.hpp"
#include "actors/detection/records/netflow_reader.hpp"

namespace troupe::detection {

struct unused_records {
  std::string reason;  // with the place of the first
  std::uint64_t count = 0;
};

/// Reads a file of flow records in pieces of any size: a log of Zeek or Suricata, or messages of NetFlow or
/// IPFIX one after the other. What cannot be read is skipped and counted.
class record_file {
 public:
  /// Returns the name of the format of a file that begins so, or nothing. Pass 4 KiB if there are as many.
  [[nodiscard]] static std::string_view sniff(byte_view head);

  explicit record_file(const record_sink& sink) : sink_(sink), netflow_(sink) {}

  void feed(byte_view bytes);
  [[nodiscard]] std::vector<unused_records> finish();

 private:
  void read_lines(std::string_view text);
  void read_line(std::string_view line);
  /// Reads while more than `kept_bytes` are buffered.
  void read_messages(std::size_t kept_bytes);
  void reject(std::string_view unit, const error& problem);

  record_sink sink_;
  flow_log log_;
  netflow_reader netflow_;
  std::optional<bool> is_binary_;
  std::string buffer_;
  std::uint64_t position_ = 0;  // in lines or messages
  std::uint64_t other_events_ = 0;
  std::uint64_t lost_bytes_ = 0;  // behind a place where no message begins
  unused_records rejected_;
};

}  // namespace troupe::detection
