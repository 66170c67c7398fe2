#pragma once

#include <thread>

#include "runtime/modules/kafka/group_member.hpp"
#include "runtime/modules/kafka/publisher.hpp"

namespace troupe::kafka {

/// Passes one topic through handlers, at least once. librdkafka blocks, so it has two threads of its own:
///
///   member:     fetch ─► queue of the partition                            commit
///   processor:                  └─► handler ─► publish ─► confirmed ─► safe ─┘
class topic_feed {
 public:
  /// Throws std::invalid_argument if the settings or the options are invalid.
  topic_feed(const kafka_settings& settings, const kafka_feed_options& options,
             handler_factory make_handler, const logger& log);

  /// Thread-safe.
  [[nodiscard]] feed_status status() const;
  [[nodiscard]] const kafka_feed_options& options() const noexcept { return options_; }
  /// Ends the running batch, commits, and leaves the group, like the destructor.
  void stop();

 private:
  void process(const std::stop_token& stop);
  /// Returns null if no partition has work for now.
  [[nodiscard]] std::shared_ptr<partition_state> take_batch(const std::stop_token& stop);
  /// Learns what the earlier owners of new partitions have done.
  [[nodiscard]] error take_over(const std::stop_token& stop);
  [[nodiscard]] outcome call_handler(partition_state& partition, const std::stop_token& stop);
  void process_batch(partition_state& partition, const std::stop_token& stop);
  /// Repeats a step of the publisher until it works. Returns false if `stop` comes first.
  bool persist(const std::function<error()>& step, const std::stop_token& stop);

  kafka_feed_options options_;
  handler_factory make_handler_;
  logger log_;
  feed_state state_;
  publisher publisher_;
  group_member member_;
  std::jthread member_thread_;
  std::jthread processor_thread_;
};

}  // namespace troupe::kafka
