#pragma once

#include <troupe/ids.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "runtime/routing/batch_costs.hpp"

namespace troupe::routing {

/// Decides for a free worker which of the waiting jobs form its next batch, and whether it waits for more. It
/// knows each job only by the time that is left until its deadline, in the order of the queue.
///
/// A batch is as large as it may be, unless a job would miss its deadline in it. That job gets a smaller batch if
/// no other becomes late by this, and is passed over otherwise. If the oldest job always set the size, a backlog
/// would shrink the batches, and so grow further.
///
/// A worker waits only just after a batch, for the callers of that batch to come back.
class batch_planner {
 public:
  /// A timer cannot keep a shorter wait.
  static constexpr duration min_wait = std::chrono::microseconds(50);
  static constexpr std::uint32_t max_skipped_waits = 64;

  batch_planner(std::uint32_t max_size, duration max_wait)
      : max_size_(max_size), max_wait_(max_wait) {}

  [[nodiscard]] std::size_t max_size() const noexcept { return max_size_; }
  /// The predicted cost, and a quarter more for its scatter.
  [[nodiscard]] duration time_for(std::size_t size) const { return costs_.estimate(size) * 5 / 4; }

  /// A batch has ended. `demand` is the number of open jobs for each worker, with those of the batch.
  void record(std::size_t size, duration elapsed, std::size_t demand, time_point now);

  /// Returns whether the worker waits, until `wait_end` or the next job. `time_left` is not empty.
  [[nodiscard]] bool waits(std::span<const duration> time_left, time_point now);
  [[nodiscard]] bool is_waiting() const noexcept { return wait_.has_value(); }
  /// `time_point::max()` unless a worker waits.
  [[nodiscard]] time_point wait_end() const { return wait_ ? wait_->end : time_point::max(); }
  /// Is called when a batch leaves or nothing is left to send. Returns how long the worker has waited.
  duration end_wait(time_point now);

  /// Returns the indexes of the batch, at least one and in ascending order. `time_left` is not empty.
  [[nodiscard]] std::vector<std::size_t> choose(std::span<const duration> time_left) const;

 private:
  using indexes = std::vector<std::size_t>;

  struct wait_time {
    time_point begin;
    time_point end;
  };

  [[nodiscard]] indexes smaller_batch(std::span<const duration> time_left, const indexes& urgent,
                                      const indexes& relaxed) const;

  std::size_t max_size_;
  duration max_wait_;
  batch_costs costs_;
  std::size_t expected_size_ = 0;  // 0 once a batch has followed the one that ended last
  time_point last_end_ = {};
  std::optional<wait_time> wait_;
  // Each wait in vain doubles the number of those that are left out after it.
  std::uint32_t wait_penalty_ = 0;
  std::uint32_t waits_to_skip_ = 0;
};

}  // namespace troupe::routing
