#include "runtime/service/worker/worker_responses.hpp"

#include <utility>
#include "messages/error_with_cause.hpp"
#include "messages/failure_rules.hpp"

namespace troupe::detail {

class worker_responses::message_sender {
 public:
  message_sender(caf::response_promise promise, any_value request)
      : promise_(std::move(promise)), request_(std::move(request)) {}

  void receive(attempt_outcome&& outcome) {
    if (auto* const value = std::get_if<any_value>(&outcome)) {
      promise_.deliver(service_response{request_, std::move(*value)});
    } else {
      promise_.deliver(std::get<caf::error>(std::move(outcome)));
    }
  }

 private:
  caf::response_promise promise_;
  any_value request_;
};

// CAF would take an error without a code for a success without a value.
[[gnu::noinline]] caf::error handler_failure(error reason) {
  if (!reason) reason = {errc::internal, "the worker responded with an error without a code"};
  return error_with_cause(from_handler(std::move(reason)));
}

[[gnu::noinline]] caf::error worker_responses::failure(error reason) {
  return std::exchange(keeps_cause_, false) && reason ? error_with_cause(reason)
                                                      : handler_failure(std::move(reason));
}

void worker_responses::response_target::deliver(any_value&& value) const {
  if (sender) return sender->receive(std::move(value));
  owner->report(ticket, std::move(value));
}

[[gnu::noinline]] void worker_responses::response_target::deliver(caf::error reason) const {
  if (sender) return sender->receive(std::move(reason));
  owner->queue_->reports.emplace_back(ended_attempt<caf::error>{ticket, std::move(reason)});
}

worker_responses::response_target worker_responses::target_of(const service_job& job,
                                                              const attempt_ticket* ticket) {
  if (ticket != nullptr) return {.owner = this, .ticket = *ticket};
  return {.sender = std::make_shared<message_sender>(self_->make_response_promise(), job.request)};
}

void worker_responses::finish(finished_request& finished) {
  if (finished.response) {
    open_.answer(finished.key, *std::move(finished.response));
  } else {
    open_.answer(finished.key, failure(finished.response.error()));
  }
}

void worker_responses::deliver_finished() {
  for (finished_request& finished : finished_) finish(finished);
  finished_.clear();
  publish_open_count();
}

}  // namespace troupe::detail
