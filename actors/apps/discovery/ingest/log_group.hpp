#pragma once

#include <unordered_map>

#include <troupe/discovery/capture.hpp>
#include "actors/apps/discovery/ingest/message_pool.hpp"
#include "actors/apps/packets/capture_file.hpp"

namespace troupe::ingest {

/// Collects the messages of a log, which have no headers, into one group.
class log_group {
 public:
  /// `options` must outlive the group.
  log_group(std::string name, const ingest_options& options);

  /// Counts the message in `rejected` if it would begin a flow over the limit of flows.
  void add(const raw_packet& message, tally& rejected);
  /// Returns null if there was no message.
  [[nodiscard]] traffic_group_ptr finish(framing frames);

 private:
  void add_opening(flow& flow, const raw_packet& message);

  const ingest_options& options_;
  traffic_group group_;
  std::unordered_map<std::size_t, std::uint32_t>
      flows_;  // by the hash of their names, which may be long
  message_pool pool_;
  tally unused_;
};

}  // namespace troupe::ingest
