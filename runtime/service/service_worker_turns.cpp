// The part of `service_worker_state` that gets requests from the dispatcher, and hands in their responses.

#include <algorithm>
#include <utility>

#include "messages/error_with_cause.hpp"
#include "messages/failure_rules.hpp"
#include "runtime/service/service_worker_actor.hpp"
#include "runtime/service/worker_seam.hpp"

namespace troupe::detail {

namespace {

// A turn counts as one message for `node.max_throughput`.
constexpr int max_turn_requests = 64;
constexpr duration max_turn_time = std::chrono::microseconds(200);
// After this many quick responses in a row, a worker keeps the calls that it routes.
constexpr std::uint32_t min_quick_requests = 32;

// A worker with a thread of its own must see the order to end before its next request.
int requests_in_turn(const worker_queue& queue) {
  return queue.shares_thread ? max_turn_requests : 1;
}

bool has_results(const worker_queue& queue) {
  return queue.answer.outcome || !queue.reports.empty();
}

}  // namespace

// CAF would take an error without a code for a success without a value.
[[gnu::noinline]] caf::error service_worker_state::failure(error reason) {
  if (!reason) reason = {errc::internal, "the worker responded with an error without a code"};
  if (std::exchange(has_screen_rejected_, false)) return error_with_cause(reason);
  return error_with_cause(from_handler(std::move(reason)));
}

inline void service_worker_state::report(const attempt_ticket& ticket, any_value&& value) {
  if (value && !queue_->answer.outcome && queue_->reports.empty()) {
    queue_->answer.ticket = ticket;
    queue_->answer.outcome.swap(value);
  } else {
    queue_->reports.emplace_back(ended_attempt<any_value>{ticket, std::move(value)});
  }
}

void service_worker_state::response_target::deliver(any_value&& value) const {
  if (sender) return sender->promise.deliver(service_response{sender->request, std::move(value)});
  worker->report(ticket, std::move(value));
}

[[gnu::noinline]] void service_worker_state::response_target::deliver(caf::error reason) const {
  if (sender) return sender->promise.deliver(std::move(reason));
  worker->queue_->reports.emplace_back(ended_attempt<caf::error>{ticket, std::move(reason)});
}

service_worker_state::response_target service_worker_state::target_of(
    const service_job& job, const attempt_ticket* ticket) {
  if (ticket != nullptr) return {.worker = this, .ticket = *ticket};
  return {.sender = std::make_unique<message_sender>(
              message_sender{self_->make_response_promise(), job.request})};
}

// The message is urgent, so that the worker responds before it looks at what has come meanwhile.
[[gnu::noinline]] bool service_worker_state::pauses_for_cost() {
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

[[gnu::flatten, gnu::noinline]] bool service_worker_state::settle_all() {
  if (pauses_for_cost()) return false;
  if (crash_ && end_if_due()) return false;
  if (finished_.empty()) return true;
  for (finished_request& finished : finished_) finish(finished);
  finished_.clear();
  queue_->suspended.store(open_.size(), std::memory_order_relaxed);
  return !end_if_due();
}

inline void service_worker_state::exchange() {
  if (!batch_.empty()) queue_->next = batch_.back().ticket.sent.attempt.sequence;
  calls_->exchange(*queue_, !batch_.empty());
}

void service_worker_state::take_turn() {
  queue_->now = {};
  if (std::exchange(is_pausing_, false)) {  // It only ends the turn in which that work began.
    if (host_->now() - pause_start_ > max_short_run) queue_->pace.record_run(false);
    if (calls_ && open_.size() > 0) calls_->record_later_work(*queue_, pause_start_, host_->now());
    queue_->is_free = true;
    if (has_run_posts_) queue_->wake();
    return run_requests(0, duration{0});
  }
  const bool defers_posts =
      has_run_posts_ || queue_->calls_came_first.load(std::memory_order_relaxed);
  queue_->is_woken = false;
  if (ejections_ && !is_restart_planned_ && queue_->is_ejected) plan_restart();
  posts_.collect();
  duration elapsed{0};
  has_run_posts_ = posts_.has_next() && !defers_posts;
  if (has_run_posts_ && !run_posts(elapsed)) return;
  has_run_posts_ = false;
  run_requests(requests_in_turn(*queue_), std::min(elapsed, max_turn_time / 2));
}

[[gnu::flatten, gnu::noinline]] bool service_worker_state::run_posts(duration& elapsed) {
  for (;;) {
    const time_point start = read_clock();
    {
      const posted_function function = posts_.next();
      run_later_work(function.open_request_key, function.call, start);
    }
    elapsed += measure_later_work(start);
    if (!settle()) return false;
    if (!posts_.has_next() || elapsed >= max_turn_time) return true;
    if (calls_ && has_results(*queue_)) exchange();
  }
}

[[gnu::flatten, gnu::noinline]] void service_worker_state::run_requests(int count,
                                                                        duration elapsed) {
  for (; settle() && calls_; --count) {
    exchange();
    if (batch_.empty() && queue_->taken.empty()) break;
    if (batch_.empty()) {
      batch_.swap(queue_->taken);
      std::ranges::reverse(batch_);
    }
    if (count == 0 || elapsed >= max_turn_time) return queue_->wake();
    if (!queue_->skips_next) elapsed += run_attempt(*batch_.back().job, batch_.back().ticket);
    batch_.pop_back();
    ++queue_->through;
  }
  if (crash_) make_way();
  if (posts_.has_next()) queue_->wake();
}

inline duration service_worker_state::measure(time_point start) {
  const time_point end = host_->now();
  queue_->now = seam_ ? time_point{} : end;
  return end - start;
}

duration service_worker_state::measure_later_work(time_point start) {
  const duration elapsed = measure(start);
  if (elapsed > max_short_run && calls_) calls_->record_later_work(*queue_, start, start + elapsed);
  return elapsed;
}

inline duration service_worker_state::run_attempt(const service_job& job,
                                                  const attempt_ticket& ticket) {
  const time_point start = read_clock();
  std::optional<any_result> response = handle_request(job, &ticket, start);
  const duration elapsed = measure(start);
  if (response && *response) {
    if (**response) ++quick_requests_;
    report(ticket, **std::move(response));
  } else if (response) {
    target_of(job, &ticket).deliver(failure(response->error()));
  }
  if (elapsed > max_quick_time_) quick_requests_ = 0;
  queue_->is_quick = quick_requests_ >= min_quick_requests;
  queue_->pace.record_run(elapsed <= max_short_run);
  return elapsed;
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
  queue_->now = {};
  if (settle() && has_results(*queue_)) run_requests(requests_in_turn(*queue_), duration{0});
}

void scheduled_worker::schedule(caf::strong_actor_ptr& actor, caf::execution_unit& unit) {
  // NOLINTBEGIN(cppcoreguidelines-pro-type-static-cast-downcast): it is this class, once its constructor has ended
  if (!static_cast<caf::scheduled_actor*>(actor->get())->mailbox().try_unblock()) return;
  auto* const self = static_cast<scheduled_worker*>(actor->get());
  // NOLINTEND(cppcoreguidelines-pro-type-static-cast-downcast)
  self->owes_turn_.store(true, std::memory_order_relaxed);
  actor.release();
  unit.exec_later(self);
}

caf::resumable::resume_result scheduled_worker::resume(caf::execution_unit* unit,
                                                       std::size_t throughput) {
  if (!owes_turn_.load(std::memory_order_relaxed)) return actor_base::resume(unit, throughput);
  owes_turn_.store(false, std::memory_order_relaxed);
  take_over(this);
  context(unit);
  try {
    current_state()->take_turn();
  } catch (...) {
    quit(crash_error(std::current_exception(), {}, false));
  }
  if (!has_behavior() && finalize()) return done;
  hand_over(this);
  return mailbox().try_block() ? awaiting_message : resume_later;
}

}  // namespace troupe::detail
