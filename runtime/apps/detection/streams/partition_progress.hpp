#pragma once

#include <troupe/kafka.hpp>

#include <atomic>

#include "runtime/apps/detection/streams/stream_parts.hpp"

namespace troupe::detection {

/// How far a partition is read, and how far the store has what its records have caused.
class partition_progress {
 public:
  /// `checkpoint` is the last one of the earlier owners. Its mark is the latest time of their records.
  explicit partition_progress(log_position checkpoint) : checkpoint_(checkpoint) {}

  /// Whether that checkpoint covers the record. A topic that was created anew has old offsets, but later times.
  [[nodiscard]] bool covers(const kafka_record& record) const {
    const auto offset = static_cast<std::uint64_t>(record.offset);
    return offset >= read_.offset && offset < checkpoint_.offset &&
           time_of(record) <= checkpoint_.mark;
  }

  void add(const kafka_record& record) {
    const auto offset = static_cast<std::uint64_t>(record.offset);
    if (!covers(record)) checkpoint_ = {};
    if (!stored_ || offset < read_.offset)
      stored_ = std::make_shared<std::atomic<std::int64_t>>(record.offset);
    read_ = {offset + 1, std::max(read_.mark, time_of(record))};
  }

  // These two need a record before them.

  /// For the position behind the last record. A replay does not take the checkpoint back.
  [[nodiscard]] position_writer writer(std::function<error(log_position)> write) const {
    return [write = std::move(write), position = read_, stored = stored_,
            is_replay = checkpoint_.offset > 0] {
      error problem = is_replay ? error{} : write(position);
      if (!problem) *stored = static_cast<std::int64_t>(position.offset);
      return problem;
    };
  }
  [[nodiscard]] std::int64_t stored_offset() const { return *stored_; }

 private:
  [[nodiscard]] static std::uint64_t time_of(const kafka_record& record) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(record.time_ms, 0));
  }

  log_position checkpoint_;
  log_position read_;
  std::shared_ptr<std::atomic<std::int64_t>> stored_;
};

}  // namespace troupe::detection
