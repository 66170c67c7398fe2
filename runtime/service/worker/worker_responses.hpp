#pragma once

#include <memory>
#include <vector>
#include "runtime/service/worker/suspended_requests.hpp"
#include "runtime/service/worker/worker_dependencies.hpp"

namespace troupe::detail {

/// Gives the error of a handler that handler as its cause.
[[nodiscard]] caf::error handler_failure(error reason);

/// Takes each response of a worker to where it belongs, and keeps the requests that have none yet.
class worker_responses {
 public:
  class message_sender;

  /// Where the response to a request goes: to the sender of its message, or else to the dispatcher.
  struct response_target {
    worker_responses* owner = nullptr;
    attempt_ticket ticket = {};
    std::shared_ptr<message_sender> sender = {};

    void deliver(any_value&& value) const;
    void deliver(caf::error reason) const;
  };

  worker_responses(service_worker_actor::pointer self, worker_queue& queue)
      : self_(self), queue_(&queue) {}

  /// `ticket` is null for the current message.
  [[nodiscard]] response_target target_of(const service_job& job, const attempt_ticket* ticket);
  void report(const attempt_ticket& ticket, any_value&& value) {
    if (value && !queue_->answer.outcome && queue_->reports.empty()) {
      queue_->answer.ticket = ticket;
      queue_->answer.outcome.swap(value);
    } else {
      queue_->reports.emplace_back(ended_attempt<any_value>{ticket, std::move(value)});
    }
  }
  /// Gives the error its cause: the handler, unless `keep_next_cause` was called.
  [[nodiscard]] caf::error failure(error reason);
  void keep_next_cause() noexcept { keeps_cause_ = true; }

  [[nodiscard]] suspended_requests<response_target>& open() noexcept { return open_; }
  [[nodiscard]] std::size_t open_count() const noexcept { return open_.size(); }
  void publish_open_count() { queue_->suspended.store(open_.size(), std::memory_order_relaxed); }
  /// The response waits for `deliver_finished`, since code of the program still runs.
  void add_finished(std::uint64_t key, any_result&& response) {
    finished_.emplace_back(key, std::move(response));
  }
  [[nodiscard]] bool has_finished() const noexcept { return !finished_.empty(); }
  void deliver_finished();

 private:
  void finish(finished_request& finished);

  service_worker_actor::pointer self_;
  worker_queue* const queue_;
  suspended_requests<response_target> open_;
  std::vector<finished_request> finished_;
  bool keeps_cause_ = false;
};

}  // namespace troupe::detail
