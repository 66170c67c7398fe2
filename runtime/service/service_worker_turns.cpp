// The part of `service_worker_state` that gets requests from the dispatcher, and hands in their responses.

#include <algorithm>
#include <utility>

#include "runtime/service/service_worker_actor.hpp"
#include "runtime/service/worker_seam.hpp"

namespace troupe::detail {

namespace {

// A turn counts as one message for `node.max_throughput`.
constexpr int max_turn_requests = 64;
constexpr duration max_turn_time = std::chrono::microseconds(200);
constexpr duration max_short_run = std::chrono::microseconds(100);  // see `worker_pace`
// After this many quick responses in a row, a worker keeps the calls that it routes.
constexpr std::uint32_t min_quick_requests = 32;

void record_pause(worker_queue& queue, duration simulated_cost) {
  if (simulated_cost > max_short_run) queue.pace.record_run(false);
}

// Returns how many requests the worker may begin. After a pause it only ends the turn in which that work began.
int begin_turn(worker_queue& queue, bool has_paused) {
  // A worker with a thread of its own must see the order to end before its next request.
  if (!has_paused) return queue.shares_thread ? max_turn_requests : 1;
  queue.is_free = true;
  return 0;
}

}  // namespace

// CAF would take an error without a code for a success without a value.
caf::error service_worker_state::failure(error reason) {
  if (!reason) reason = {errc::internal, "the worker responded with an error without a code"};
  return make_error(reason);
}

void service_worker_state::response_target::deliver(any_value value) {
  if (worker == nullptr) return promise.deliver(service_response{request, std::move(value)});
  worker->queue_->reports.emplace_back(ended_attempt<any_value>{ticket, std::move(value)});
}

void service_worker_state::response_target::deliver(caf::error reason) {
  if (worker == nullptr) return promise.deliver(std::move(reason));
  if (ticket.epoch == 0) return worker->calls_->fail_unlisted(*worker->queue_, std::move(reason));
  worker->queue_->reports.emplace_back(ended_attempt<caf::error>{ticket, std::move(reason)});
}

service_worker_state::response_target service_worker_state::target_of(
    const service_job& job, const attempt_ticket* ticket) {
  if (ticket != nullptr) return {.worker = this, .ticket = *ticket};
  return {.promise = self_->make_response_promise(), .request = job.request};
}

// The message is urgent, so that the worker responds before it looks at what has come meanwhile.
bool service_worker_state::pauses_for_cost() {
  if (!seam_ || !seam_->owes_time()) return false;
  queue_->is_free = false;
  if (std::exchange(is_pausing_, true)) return true;
  pause_start_ = host_->now();
  self_->send<caf::message_priority::high>(self_, wake_atom::value);
  return true;
}

void service_worker_state::finish(finished_request& finished) {
  if (finished.response) {
    open_.answer(finished.key, *std::move(finished.response));
  } else {
    open_.answer(finished.key, failure(finished.response.error()));
  }
}

bool service_worker_state::settle() {
  if (pauses_for_cost()) return false;
  if (crash_ && end_if_due()) return false;
  if (finished_.empty()) return true;
  for (finished_request& finished : finished_) {
    if (open_.contains(finished.key)) finish(finished);
  }
  finished_.clear();
  queue_->suspended.store(open_.size(), std::memory_order_relaxed);
  return !end_if_due();
}

void service_worker_state::take_turn() {
  if (is_pausing_) record_pause(*queue_, host_->now() - pause_start_);
  int requests_left = begin_turn(*queue_, std::exchange(is_pausing_, false));
  for (duration elapsed{0}; settle() && calls_; --requests_left) {
    calls_->exchange(*queue_, !batch_.empty());
    if (batch_.empty() && !queue_->taken.empty()) {
      batch_.swap(queue_->taken);
      std::ranges::reverse(batch_);
    }
    const service_call* const unlisted = queue_->unlisted.call.get();
    if (unlisted == nullptr && batch_.empty()) return;
    if (requests_left == 0 || elapsed >= max_turn_time) return wake(*self_);
    if (unlisted != nullptr) {
      elapsed += run_attempt(unlisted->job, {});
    } else {
      elapsed += run_attempt(*batch_.back().job, batch_.back().ticket);
      batch_.pop_back();
      ++queue_->through;
    }
  }
}

// A handler responds at once either always or never, so one that responds later gets no unlisted call.
duration service_worker_state::run_attempt(const service_job& job, const attempt_ticket& ticket) {
  const time_point start = host_->now();
  std::optional<any_result> response = handle_request(job, &ticket, start);
  const time_point end = host_->now();
  if (response && *response && **response) ++quick_requests_;
  if (end - start > max_quick_time_) quick_requests_ = 0;
  queue_->is_quick = quick_requests_ >= min_quick_requests;
  queue_->pace.record_run(end - start <= max_short_run);
  if (!response) return end - start;
  if (!*response) {
    target_of(job, &ticket).deliver(failure(response->error()));
  } else if (ticket.epoch != 0) {
    queue_->reports.emplace_back(ended_attempt<any_value>{ticket, **std::move(response)});
  } else if (end > job.deadline) {
    calls_->fail_unlisted(*queue_,
                          make_error(errc::deadline_exceeded, "no answer before the deadline"));
  } else {
    queue_->unlisted.value.swap(**response);
    queue_->unlisted.end = end;
  }
  return end - start;
}

caf::result<service_response> service_worker_state::handle_message(const service_job& job) {
  std::optional<any_result> response = handle_request(job, nullptr, host_->now());
  hand_in();
  if (!response) return caf::delegated<service_response>{};
  if (!*response) return failure(response->error());
  return service_response{job.request, **std::move(response)};
}

void service_worker_state::hand_in() {
  queue_->suspended.store(open_.size(), std::memory_order_relaxed);
  if (settle() && !queue_->reports.empty()) take_turn();
}

}  // namespace troupe::detail
