#pragma once

#include <troupe/resilience/slot_table.hpp>

#include <algorithm>
#include <optional>
#include <vector>

namespace troupe::detail {

/// The requests that one worker responds to later, each with the `Target` of its response. Keys are never 0.
/// Most requests end in time, so they are not ordered by their deadlines.
template <class Target>
class suspended_requests {
 public:
  std::uint64_t add(Target target, time_point deadline) {
    next_due_ = std::min(next_due_, deadline);
    return open_.insert({std::move(target), deadline, ++added_}).value;
  }

  /// Has no effect on a request that has ended.
  template <class Response>
  void answer(std::uint64_t key, Response&& response) {
    entry* const found = open_.find({key});
    if (found == nullptr) return;
    Target target = std::move(found->target);
    open_.erase({key});
    target.deliver(std::forward<Response>(response));
  }

  /// Answers those that are due at `now`, in the order in which they were added.
  template <class Response>
  void answer_due(time_point now, const Response& response) {
    next_due_ = time_point::max();
    std::vector<std::pair<std::uint64_t, std::uint64_t>> due;
    open_.for_each([&](auto key, const entry& each) {
      if (each.deadline <= now) {
        due.emplace_back(each.sequence, key.value);
      } else {
        next_due_ = std::min(next_due_, each.deadline);
      }
    });
    if (next_due_ != time_point::max())
      next_due_ = std::max(next_due_, now + std::chrono::milliseconds(size() / 10'000));
    std::ranges::sort(due);
    for (const auto& [sequence, key] : due) answer(key, response);
  }

  [[nodiscard]] std::optional<time_point> deadline_of(std::uint64_t key) {
    const entry* const found = open_.find({key});
    return found == nullptr ? std::nullopt : std::optional(found->deadline);
  }
  /// When to call `answer_due`. That looks at all requests, so it pauses for a millisecond for every 10,000.
  [[nodiscard]] time_point next_due() const noexcept { return next_due_; }
  [[nodiscard]] std::size_t size() const noexcept { return open_.size(); }

 private:
  struct entry {
    Target target;
    time_point deadline;
    std::uint64_t sequence;
  };

  resilience::slot_table<entry> open_{UINT32_MAX};
  time_point next_due_ = time_point::max();
  std::uint64_t added_ = 0;
};

}  // namespace troupe::detail
