#pragma once

#include <troupe/module/thread_clock.hpp>

#include "runtime/modules/kafka/client.hpp"
#include "runtime/modules/kafka/feed_state.hpp"

namespace troupe::kafka {

/// The consumer of a feed. It fills the queues of its partitions, pauses those that stay full, and commits
/// the offsets that are safe. It never waits for a handler for long, so a slow node stays in its group.
class group_member {
 public:
  group_member(const kafka_settings& settings, const kafka_feed_options& options, feed_state& state,
               const logger& log, std::shared_ptr<const thread_clock> clock);

  /// Joins the group unless it has, fetches for up to 100 ms, and once a second commits.
  void step();
  /// Commits and leaves the group. No step may follow.
  void finish();

  /// Returns the `replay_end` of these partitions, which is stored with their offsets. Blocks. Thread-safe.
  [[nodiscard]] result<std::map<std::int32_t, std::int64_t>> read_replay_ends(
      const partition_map& partitions) const;

 private:
  void subscribe();
  void fetch();
  /// Returns whether there is room for more.
  bool accept(const rd_kafka_message_t& message);
  void regulate();
  void commit_between_rebalances();
  void commit(const partition_map& partitions);
  void note_commit(rd_kafka_resp_err_t code);
  void note_failed_commit(std::string_view reason, bool may_be_rebalance);
  void count_expired();
  void probe();
  void rebalance(rd_kafka_resp_err_t change, rd_kafka_topic_partition_list_t* list);
  void release(std::span<const rd_kafka_topic_partition_t> revoked);
  /// Returns whether the brokers have confirmed it.
  [[nodiscard]] bool leave();
  /// 1 for a queue that is full.
  [[nodiscard]] double fill_of(const partition_state& partition) const;

  std::string topic_;
  std::uint32_t max_waiting_;
  feed_state& state_;
  logger log_;
  std::shared_ptr<const thread_clock> clock_;
  bool is_subscribed_ = false;
  time_point next_commit_;
  std::int32_t probed_ = -1;
  std::string consumer_error_;  // since the last record or end of a partition
  time_point last_expiry_;
  std::optional<time_point> uncommitted_since_;  // the first failure after the last success
  client_ptr consumer_;
};

}  // namespace troupe::kafka
