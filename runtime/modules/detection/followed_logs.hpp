#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/published.hpp>
#include <troupe/store.hpp>

#include "actors/detection/records/log_follower.hpp"
#include "runtime/modules/detection/streams/flow_stream.hpp"

namespace troupe::detection {

/// The logs of `detection.logs` as one input. Their positions are kept in the store once their flows are
/// evaluated, so that a restart goes on from there. `read` blocks, and is for one periodic task.
class followed_logs {
 public:
  static constexpr const char* table = "detection_logs";
  static constexpr std::size_t max_logs = 32;
  [[nodiscard]] static migration table_step();

  /// `store` may be null. Throws std::runtime_error for too many logs.
  followed_logs(std::vector<std::string> paths, const durable_store* store, std::string node,
                stream_parts parts);

  /// Reads until the logs have no more, or until `stop`.
  void read(const std::stop_token& stop);
  /// Ends the stream, when the task has ended.
  void close() { stream_.reset(); }
  /// Any thread may call it.
  [[nodiscard]] std::vector<std::string> problems() const { return *problems_.get(); }

 private:
  struct followed {
    std::string path;
    log_follower follower;
    log_position saved;
  };

  [[nodiscard]] error restore();
  /// Returns whether a log has more.
  bool read_round(flow_stream& stream, std::vector<std::string>& problems);
  [[nodiscard]] error save();

  std::vector<std::string> paths_;
  const durable_store* store_;
  std::string node_;
  stream_parts parts_;
  std::vector<followed> logs_;
  std::unique_ptr<flow_stream> stream_;
  time_point rounds_;  // as a time: each round is a second, so that the stream reports after each
  published<std::vector<std::string>> problems_{std::vector<std::string>()};
};

}  // namespace troupe::detection
