#pragma once

#include <troupe/module/kafka_partitions.hpp>

#include "runtime/modules/kafka/client.hpp"

namespace troupe::kafka {

/// Writes the outputs and the dead letters of one feed, and leaves out those that the topics have already.
/// No record holds the others up for good: an output that its topic will never take becomes a dead letter,
/// and such a dead letter is shortened or gets a key. Its functions block. For one thread.
class publisher {
 public:
  publisher(properties connection, kafka_feed_options options, logger log);

  /// Reads the ends of both topics, to learn what earlier owners of the partitions have published.
  [[nodiscard]] error recall(const std::stop_token& stop);
  void add(output record);
  void add_dead_letter(const kafka_record& record, const std::string& reason);
  /// Waits until the brokers have confirmed all that was added, or confirm nothing for a second. After an
  /// error, call it again: nothing is ever given up.
  [[nodiscard]] error flush(const std::stop_token& stop);

  struct counts {
    std::uint64_t outputs = 0;
    std::uint64_t dead_letters = 0;
    std::uint64_t repetitions = 0;
  };
  /// Since the start, of the flushes that have succeeded.
  [[nodiscard]] const counts& totals() const noexcept { return totals_; }

 private:
  static constexpr std::size_t max_round = 10'000;

  struct pending_record {
    std::string topic;
    output content;
    enum : std::uint8_t { unsent, sent, confirmed } phase = unsent;
    rd_kafka_resp_err_t rejection = {};  // of the last attempt
  };

  void connect();
  void enqueue(pending_record record);
  /// Sends a round unless one is open, and waits up to a second for it.
  [[nodiscard]] error run_round();
  void send_round();
  void send(pending_record& record);
  /// Decides how to go on after the brokers have answered for all records of a round.
  [[nodiscard]] error end_round();
  /// Changes a record that was rejected on its own. Returns false if nothing is left to change.
  [[nodiscard]] bool adapt(pending_record& record);
  void make_dead_letter(pending_record& record, const std::string& reason) const;
  void keep_order();
  [[nodiscard]] error failure_of(const pending_record& record, rd_kafka_resp_err_t code) const;
  [[nodiscard]] error recall_topic(const client& reader, const std::string& name,
                                   const std::stop_token& stop);
  [[nodiscard]] rd_kafka_resp_err_t read_until(rd_kafka_queue_t& queue,
                                               std::map<int, std::int64_t> ends, bool are_outputs,
                                               const std::stop_token& stop);
  void remember(kafka_record record, bool is_output);
  /// Call it for each output that reaches the end of its topic. Recalled responses to later records with its
  /// key now stand before it, so they are forgotten, and will be written again.
  void forget_overtaken(std::string_view key, std::string_view id);

  properties connection_;
  kafka_feed_options options_;
  logger log_;
  std::multimap<std::string, std::pair<std::int64_t, std::int64_t>> recalled_;  // spans by id
  // The ids of the recalled responses, by the hash of their key and the partition and offset of their record.
  std::map<std::tuple<std::size_t, std::int32_t, std::int64_t>, std::string> recalled_responses_;
  std::vector<std::unique_ptr<pending_record>> pending_;
  // Brokers reject a whole batch for one of its records, so rounds shrink until that one is alone.
  std::vector<pending_record*> round_;
  std::size_t max_round_records_ = max_round;
  bool dead_letters_need_keys_ = false;
  counts totals_;
  client_ptr producer_;  // It points into `pending_`, so it ends first.
};

}  // namespace troupe::kafka
