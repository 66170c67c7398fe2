#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>

#include <troupe/discovery.hpp>

namespace troupe::detail {

/// The state that the copies of a `pending_answer` share with the node.
struct pending_answer_state {
  explicit pending_answer_state(time_point until) : deadline(until) {}

  /// Sets the answer. Only the first call has an effect.
  void put(discovery_outcome outcome) {
    {
      const std::lock_guard hold(lock);
      if (answer) return;
      answer = std::move(outcome);
    }
    arrived.notify_all();
  }

  const time_point deadline;
  mutable std::mutex lock;
  mutable std::condition_variable arrived;
  std::optional<discovery_outcome> answer;
};

}  // namespace troupe::detail
