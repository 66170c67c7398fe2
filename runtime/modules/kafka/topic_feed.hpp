#pragma once

#include <troupe/module/supervised_loop.hpp>

#include "runtime/modules/kafka/group_member.hpp"
#include "runtime/modules/kafka/publisher.hpp"

namespace troupe::kafka {

/// Throws std::invalid_argument unless Kafka allows this name.
void check_topic(const std::string& name);

/// Passes one topic through handlers, at least once. librdkafka blocks, so it has two supervised tasks:
///
///   consumer:   fetch ─► queue of the partition                            commit
///   processor:                  └─► handler ─► publish ─► confirmed ─► safe ─┘
class topic_feed {
 public:
  /// Throws std::invalid_argument if the settings or the options are invalid.
  topic_feed(const kafka_settings& settings, const kafka_feed_options& options,
             handler_factory make_handler, const logger& log,
             const std::shared_ptr<const thread_clock>& clock);
  topic_feed(const topic_feed&) = delete;
  topic_feed& operator=(const topic_feed&) = delete;
  ~topic_feed() { stop(); }

  /// Adds the tasks NAME_consumer and NAME_processor. Throws like `group::every`.
  void start(group& parent, const std::string& name);

  /// Thread-safe.
  [[nodiscard]] feed_status status() const;
  [[nodiscard]] const kafka_feed_options& options() const noexcept { return options_; }
  /// Begins no further batch, and does not wait. So the drains of several feeds share their time.
  void begin_stop() { processor_.request_stop(); }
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
  std::shared_ptr<const thread_clock> clock_;
  feed_state state_;
  publisher publisher_;
  group_member member_;
  supervised_loop consumer_;
  supervised_loop processor_;
};

}  // namespace troupe::kafka
