#pragma once

#include <troupe/module/kafka_partitions.hpp>

#include <condition_variable>
#include <deque>
#include <mutex>

namespace troupe::kafka {

/// A partition from its assignment to its revocation.
struct partition_state {
  std::int32_t number = 0;
  std::deque<kafka_record> waiting;
  std::size_t waiting_bytes = 0;
  std::size_t in_process = 0;  // records that the processor has taken and not finished
  bool is_busy = false;        // The processor works on it.
  bool is_paused = false;
  // Offsets; -1 while they are not known.
  std::int64_t position = -1;  // of the next record to fetch
  std::int64_t end = -1;
  std::int64_t safe = -1;        // may be committed
  std::int64_t processed = -1;   // behind the last finished record
  std::int64_t replay_end = -1;  // Earlier owners have finished the records before it.
  // Ranges of offsets that had expired when they were fetched, until they are counted.
  std::vector<std::pair<std::int64_t, std::int64_t>> expired;
  std::string problem;
  time_point next_attempt;  // after a problem
  time_point last_batch;
  // Only the processor uses these.
  std::vector<kafka_record> batch;

  duration backoff{0};
  std::unique_ptr<partition_handler> handler;
};

using partition_map = std::map<std::int32_t, std::shared_ptr<partition_state>>;

struct feed_status {
  std::uint64_t records = 0;
  std::uint64_t outputs = 0;
  std::uint64_t dead_letters = 0;
  std::uint64_t repetitions = 0;
  std::uint64_t expired = 0;
  std::uint64_t failed_commits = 0;
  std::uint64_t lag = 0;
  std::uint64_t partitions = 0;
  std::uint64_t paused = 0;
  std::string problem = {};
};

/// What the consumer and the processor of a feed share. It outlasts their restarts.
struct feed_state {
  // A lock, because each blocks in librdkafka for seconds, and a message would wait that long.
  mutable std::mutex lock;
  std::condition_variable_any changed;
  partition_map partitions;

  std::string fetch_problem;
  std::string publish_problem;
  std::string commit_problem;
  std::string expiry_problem;
  feed_status totals;
};

[[nodiscard]] inline std::size_t bytes_of(const kafka_record& record) {
  std::size_t bytes = record.key.size() + record.value.size();
  for (const auto& header : record.headers)
    bytes += sizeof header + header.first.size() + header.second.size();
  return bytes;
}

}  // namespace troupe::kafka
