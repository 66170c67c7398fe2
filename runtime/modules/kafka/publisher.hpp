#pragma once

#include "runtime/modules/kafka/client.hpp"
#include "runtime/modules/kafka/partition_handler.hpp"

namespace troupe::kafka {

/// Writes the outputs and the dead letters of one feed, and leaves out those that the topics have already.
/// Its functions block. For one thread.
class publisher {
 public:
  publisher(properties connection, kafka_feed_options options, logger log);

  /// Reads the ends of both topics, to learn what earlier owners of the partitions have published.
  [[nodiscard]] error recall(const std::stop_token& stop);
  /// Both return false for a repetition.
  bool add(output record);
  bool add_dead_letter(const kafka_record& record, const std::string& reason);
  /// Waits up to a second for the brokers to confirm all that was added. After an error, call it again:
  /// nothing is ever given up.
  [[nodiscard]] error flush();

 private:
  struct pending_record {
    std::string topic;
    output content;
    properties headers;
    enum : std::uint8_t { unsent, sent, confirmed } phase = unsent;
  };

  void connect();
  bool enqueue(pending_record record);
  void send(pending_record& record);
  [[nodiscard]] error recall_topic(const client& reader, const std::string& name,
                                   const std::stop_token& stop);
  [[nodiscard]] rd_kafka_resp_err_t read_until(rd_kafka_queue_t& queue,
                                               std::map<int, std::int64_t> ends,
                                               const std::stop_token& stop);
  void remember(kafka_record record);

  properties connection_;
  kafka_feed_options options_;
  logger log_;
  std::multimap<std::string, std::pair<std::int64_t, std::int64_t>> recalled_;  // spans by id
  std::vector<std::unique_ptr<pending_record>> pending_;
  error failure_;
  std::optional<client> producer_;  // It points into `pending_`, so it ends first.
};

}  // namespace troupe::kafka
