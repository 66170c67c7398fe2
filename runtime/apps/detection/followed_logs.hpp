#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/published.hpp>
#include <troupe/store.hpp>

#include "actors/apps/detection/records/log_follower.hpp"
#include "runtime/apps/detection/streams/stream_sink.hpp"

namespace troupe::detection {

// The rows of `followed_logs::table`. `reader` is the name of a node for its logs, and "group NAME" for partitions.
[[nodiscard]] result<log_position> read_stored_position(const durable_store& database,
                                                        const std::string& reader,
                                                        const std::string& path);
[[nodiscard]] error write_stored_positions(const durable_store& database, const std::string& reader,
                                           std::span<const std::string> paths,
                                           std::span<const log_position> positions);

/// The logs of `detection.logs` as the source of one pipeline. Each round carries its positions to the next checkpoint,
/// from which a restart of the worker or the node goes on. Thread-safe.
class followed_logs {
 public:
  static constexpr const char* table = "detection_logs";
  static constexpr std::size_t max_logs = 32;
  [[nodiscard]] static migration table_step();

  /// `store` may be null. Throws std::runtime_error for too many logs.
  followed_logs(std::vector<std::string> paths, const durable_store* store, std::string node,
                stream_parts parts = {});

  /// This object must outlive the worker of the pipeline.
  [[nodiscard]] source_of<log_round> source();
  [[nodiscard]] std::vector<std::string> problems() const { return *problems_.get(); }

 private:
  class reader;

  std::vector<std::string> paths_;
  const durable_store* store_;
  std::string node_;
  stream_parts parts_;
  published<std::vector<log_position>> acknowledged_;  // by log; empty until they are restored
  published<std::vector<std::string>> problems_;
};

/// The round of a source that replaces the files. A header holds only within its piece.
[[nodiscard]] log_round round_of_lines(const time_zone& zone, const traffic_piece& piece);

/// The pipeline "detection_logs". A round fails for its unreadable lines, which stay in their file; the others count.
template <class Item>
[[nodiscard]] troupe::pipeline add_logs_pipeline(group& parent, const source_of<Item>& source,
                                                 const pipeline_stages<Item, log_round>& stages,
                                                 const stream_parts& parts) {
  return add_pipeline(parent, "detection_logs", source, stages, logs_sink(parts), {.max_items = 1},
                      discarding_sink<Item>());
}

}  // namespace troupe::detection
