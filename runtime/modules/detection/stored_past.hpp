#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/store.hpp>

#include <mutex>
#include <set>

#include "runtime/modules/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// Keeps what each input has learned about hosts in the store, so that a restart or a partition's next owner
/// goes on from it. Each host, path, domain and sign is a row, which `troupe privacy` exports, erases and expires.
/// All functions but `problems` block. Thread-safe.
class stored_past {
 public:
  static constexpr const char* table = "detection_past";
  [[nodiscard]] static migration table_step();
  [[nodiscard]] static data_declaration declaration();

  stored_past(durable_store store, std::string node, logger log)
      : store_(std::move(store)), node_(std::move(node)), log_(std::move(log)) {}

  void begin(flow_stream& stream);
  /// Writes what has changed in all streams. What the store does not take waits for the next call.
  void save();
  /// Saves the stream for the last time.
  void end(flow_stream& stream);
  /// Calls `erase` while no copy of the past is on its way to or from the store.
  [[nodiscard]] error between_transfers(const std::function<error()>& erase);
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  struct stream_state {
    bool is_restored = false;
    std::uint64_t saved_records = 0;
    std::set<std::string> saved_signs = {};  // the column `service` of their rows
  };

  [[nodiscard]] error restore(flow_stream& stream, stream_state& state) const;
  [[nodiscard]] error write(flow_stream& stream, stream_state& state) const;
  void transfer(flow_stream& stream, stream_state& state);

  durable_store store_;
  std::string node_;
  logger log_;
  // A lock, because streams begin and end on the threads of NetFlow and Kafka, which are no workers.
  std::mutex transfer_lock_;
  std::map<flow_stream*, stream_state> streams_;
  // A second lock, because the report of health must not wait for the store.
  mutable std::mutex problem_lock_;
  std::map<std::string, std::string> problems_;  // by input
};

}  // namespace troupe::detection
