#pragma once

#include <mutex>
#include <vector>

#include "runtime/service/keys/key_request.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

/// The deadlines of the requests that the router does not have. Each thread of the pool adds to a part of its own.
///
/// Thread-safe, but only whoever has a request may add or remove it. Its `self` must not change in between.
class request_deadlines {
 public:
  explicit request_deadlines(std::size_t threads) : parts_(threads + 1) {}

  void add(key_request& request, std::size_t thread) {
    request.deadline_part = static_cast<std::uint32_t>(std::min(thread, parts_.size() - 1));
    part& own = parts_[request.deadline_part];
    const std::lock_guard hold(own.lock);
    own.recent.push(request);
  }
  /// Has no effect on a request that it does not have.
  void remove(key_request& request) noexcept {
    if (request.deadline_part == UINT32_MAX) return;
    part& own = parts_[std::exchange(request.deadline_part, UINT32_MAX)];
    const std::lock_guard hold(own.lock);
    if (request.position == scheduled_item::unscheduled) return own.recent.remove(request);
    own.schedule.remove(request);
  }

  /// Returns those that are due. One that is in transit cannot be ended, so each stays, and is due again a moment later.
  [[nodiscard]] std::vector<std::shared_ptr<key_request>> find_due(time_point latest_deadline) {
    constexpr duration pause = std::chrono::milliseconds(1);
    const time_point again = std::min(latest_deadline, time_point::max() - pause) + pause;
    std::vector<std::shared_ptr<key_request>> due;
    for (part& each : parts_) {
      const std::lock_guard hold(each.lock);
      each.schedule_recent();
      const std::size_t first = due.size();
      while (key_request* const request = each.schedule.take_due(latest_deadline))
        due.push_back(request->self);
      for (std::size_t index = first; index < due.size(); ++index)
        each.schedule.set(*due[index], again);
    }
    return due;
  }
  [[nodiscard]] time_point next_due() {
    time_point next = time_point::max();
    for (part& each : parts_) {
      const std::lock_guard hold(each.lock);
      each.schedule_recent();
      next = std::min(next, each.schedule.next_due());
    }
    return next;
  }

 private:
  struct alignas(cache_line_bytes) part {
    void schedule_recent() {
      while (key_request* const request = recent.first()) {
        recent.remove(*request);
        schedule.set(*request, request->deadline);
      }
    }

    spin_lock lock;
    // Most requests end before anybody asks for the next deadline, so they are put in order only then.
    linked_list<key_request, &key_request::next_recent, &key_request::previous_recent> recent;
    timer_schedule<key_request> schedule;
  };

  std::vector<part> parts_;
};

}  // namespace troupe::detail
