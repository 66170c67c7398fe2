#include "runtime/service/calls/dispatcher_transport.hpp"

#include <troupe/module/external_request.hpp>

#include <utility>

#include "messages/failure_rules.hpp"
#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/fault_seam.hpp"
#include "runtime/service/worker/chunk_sink.hpp"

namespace troupe::detail {

namespace {

constexpr duration recall_period = std::chrono::milliseconds(5);

routing::job_spec spec_of(const service_job& job) {
  return {.id = job.id,
          .cost = job.cost,
          .deadline = job.deadline,
          .content = job.content,
          .hedge = job.hedge,
          .is_item = job.origin.is_item()};
}

bool is_internal(const service_job& job) {
  return job.request == nullptr ||
         (job.origin.source == call_origin::kind::timer && is_start(job.request));
}

call_content content_of(const service_job& job) {
  return {.request = job.request,
          .trace = job.trace,
          .attributes = job.attributes,
          .is_internal = is_internal(job),
          .origin = job.origin};
}

// The router tries no call again that ends with this.
caf::error broken_stream_error(const caf::error& loss) {
  const std::string text = "the worker ended within its stream, which is not tried again";
  return crash_in(loss) ? make_error(errc::crashed, text + ": " + to_error(loss).text)
                        : make_error(errc::unavailable, text);
}

bool has_waited(const service_job& job) {
  const auto* const keyed = envelope_of<key_envelope>(job.request);
  return keyed != nullptr && keyed->has_waited;
}

caf::error unrepeatable_error(const caf::error& loss) {
  return make_error(crash_in(loss) ? errc::crashed : errc::unavailable,
                    to_error(loss).text + "; it is not tried again, since it has awaited a call");
}

}  // namespace

// The reference is weak, because interceptors may keep the handles of calls for any time.
dispatcher::transport::transport(dispatcher& owner, const caf::actor_addr& actor,
                                 routing::router_setup setup, call_protection protection)
    : owner_(owner),
      actor_(actor),
      time_(setup.time),
      repeats_requests_(setup.rules.kills_limit > 1),
      protection_(protection),
      router_(actor.home_system(), *this, std::move(setup),
              [weak = owner.weak_from_this(), epoch = owner.epoch_](held_call_key key,
                                                                    interception decision) {
                const auto alive = weak.lock();
                if (!alive) return;
                alive->post([self = alive.get(), epoch, key, decision = std::move(decision)] {
                  if (self->epoch_ == epoch) self->transport_->router_.resume({key, decision});
                });
              }) {
  if (protection.is_on) router_.protect(*this);
  if (!owner.batch_metrics_) return;
  router_.use_batches({owner.batch_options_.max_size, owner.batch_options_.max_wait});
  attempt_transport& attempts = *this;
  batches_ =
      std::make_unique<running_batches>(attempts, router_, *owner.batch_metrics_, owner.epoch_);
}

bool dispatcher::transport::accept(std::shared_ptr<service_call>&& call, time_point now) {
  const std::uint32_t index = router_.next_call();
  if (index >= calls_.size()) calls_.resize(index + 1);
  service_call& record = *call;
  calls_[index].swap(call);
  service_job& job = record.job;
  if (router_.spans().is_on()) router_.spans().begin(index, job.trace, std::min(job.sent, now));
  const std::size_t turn = job.attributes ? key_callers_.turn_of(job) : 0;
  if (owner_.breaker_) record.permit = owner_.breaker_->closed_permit();
  if (owner_.only_counts_ && !is_internal(job) &&
      (!owner_.breaker_ || record.permit.generation != 0)) {
    if (const auto sent =
            router_.start(spec_of(job), job.attributes.get(), job.origin.is_admitted, now);
        sent.attempt) {
      record.has_bypassed = true;
      record.routed = now;
      send(index, sent, now);
      return true;
    }
  }
  router_.accept(spec_of(job), content_of(job), now, turn);
  return false;
}

bool dispatcher::transport::adopt(const std::shared_ptr<service_call>& call, own_attempt& attempt) {
  const service_job& job = call->job;
  const std::uint32_t index = router_.next_call();
  const routing::dispatch sent =
      router_.adopt(spec_of(job), job.attributes.get(), job.origin.is_admitted, attempt.worker,
                    job.sent, attempt.start);
  if (!sent.attempt) return false;
  if (index >= calls_.size()) calls_.resize(index + 1);
  calls_[index] = call;
  call->has_bypassed = true;
  call->routed = job.sent;
  if (owner_.breaker_) call->permit = owner_.breaker_->closed_permit();
  router_.spans().adopt(index, std::move(attempt.spans), sent.attempt);
  static_cast<void>(queue_of(sent.attempt.worker));  // `failed` needs its link.
  const time_point now = router_.read_clock();
  if (auto* const value = std::get_if<any_value>(&attempt.outcome)) {
    answered(sent, std::move(*value), now);
    return true;
  }
  if (now >= job.deadline) router_.expire(now);
  failed(sent, std::get<caf::error>(attempt.outcome));
  return true;
}

void dispatcher::transport::describe(std::uint32_t call, interceptors::call_table& table) {
  const service_call& record = *calls_[call];
  if (!record.has_bypassed) return;
  const service_job& job = record.job;
  intercepted_call& seen =
      table.describe(call, job.id, job.deadline, content_of(job), record.routed);
  if (owner_.breaker_) breaker_gate::note_permit(seen, record.permit);
}

bool dispatcher::transport::gets_messages(routing::worker_index index) const {
  return links_[index].is_decorated && needs_messages(router_.worker(index).handle);
}

// A handler may have kept the timer of the router from its thread.
void dispatcher::transport::expire_if_late(const routing::dispatch& sent, time_point now) {
  const auto call = router_.call_of(sent);
  if (call && now > calls_[*call]->job.deadline) router_.expire(now);
}

void dispatcher::transport::answered(const routing::dispatch& sent, any_value&& value,
                                     time_point now) {
  if (now == time_point{}) now = router_.read_clock();
  const auto index = router_.call_of(sent);
  if (!index || !calls_[*index]->has_bypassed || !value || now > calls_[*index]->job.deadline) {
    expire_if_late(sent, now);
    if (owner_.breaker_) owner_.breaker_->excuse_wait(router_.wait_for_turn(sent.job));
    return router_.answered(sent, std::move(value), now);
  }
  const service_call& record = *calls_[*index];
  if (owner_.breaker_)
    owner_.breaker_->count(record.permit, record.job.origin, record.job.request,
                           call_outcome::succeeded, now - record.routed, now);
  owner_.metrics_->count(errc::none, now - std::min(record.job.sent, record.routed),
                         record.job.origin);
  router_.succeed(sent, now);
  std::exchange(calls_[*index], {})->respond(std::move(value));
  if (router_.waiting() > 0) router_.continue_sending(now);
}

void dispatcher::transport::failed(const routing::dispatch& sent, const caf::error& reason) {
  expire_if_late(sent, router_.read_clock());
  const auto call = router_.call_of(sent);
  const error failure = to_error(reason);
  const bool is_lost = crash_in(reason) || reason == caf::sec::request_receiver_down;
  if (is_lost && call && !claim_further_attempt(calls_[*call]->job.attributes))
    return router_.failed(sent, broken_stream_error(reason), false,
                          routing::routing_table::answer::error);
  if (is_lost && call && repeats_requests_ && has_waited(calls_[*call]->job))
    return router_.failed(sent, unrepeatable_error(reason), false,
                          routing::routing_table::answer::error);
  const bool is_of_other_handler = failure.is_passed_on && failure.cause == failure_cause::handler;
  const bool blames_worker = evidence_in(failure) == call_outcome::failed && !is_of_other_handler;
  using answer = routing::routing_table::answer;
  router_.failed(sent, reason,
                 call && envelope_of<key_envelope>(calls_[*call]->job.request) != nullptr,
                 blames_worker ? answer::error : answer::rejection);
  // A worker that fails gets no calls ahead. It may have a whole burst already.
  const worker_link& worker = links_[sent.attempt.worker];
  if (!blames_worker || !router_.has_outliers() || !worker.queue) return;
  worker.queue->pace.record_run(false);
  if (may_recall(worker)) recall(sent.attempt.worker);
}

void dispatcher::transport::crash(const std::exception_ptr& thrown) const {
  if (const auto alive = caf::actor_cast<caf::actor>(actor_))
    caf::anon_send(alive, caf::exit_msg{nullptr, crash_error(thrown, {}, false)});
}

[[gnu::noinline]] void dispatcher::transport::link(routing::worker_index index) {
  if (index >= links_.size()) links_.resize(index + 1);
  const child_up& worker = router_.worker(index);
  if (const auto& old = links_[index].queue) old->is_ejected = false;  // Its thread may hang on.
  links_[index] = {worker.incarnation};
  const std::lock_guard hold(owner_.lock_);
  for (const auto& queue : owner_.queues_) {
    if (queue->incarnation != worker.incarnation || queue->path != worker.path) continue;
    queue->index = index;
    links_[index] = {worker.incarnation, queue, worker.handle.address() != queue->worker};
  }
}

worker_queue* dispatcher::transport::queue_of(routing::worker_index index) {
  if (index >= links_.size() || links_[index].incarnation != router_.worker(index).incarnation)
    link(index);
  return links_[index].queue.get();
}

bool dispatcher::transport::is_busy(routing::worker_index index, time_point now) {
  worker_queue* const queue = queue_of(index);
  return queue != nullptr && queue->pace.is_busy(now);
}

bool dispatcher::transport::is_about_to_begin(routing::worker_index index) {
  const worker_queue* const queue = queue_of(index);
  return queue != nullptr && queue->is_woken && queue->is_free && queue->pace.backlog() > 0;
}

// A burst of requests that each make many calls would overflow the queues of the called services, so it is paced.
bool dispatcher::transport::has_room(routing::worker_index index,
                                     const routing::worker_slots& slots, routing::slot_claim claim,
                                     time_point now) {
  constexpr std::uint64_t max_backlog = 16;
  worker_queue* const queue = queue_of(index);
  if (queue == nullptr) return !slots.full();
  const bool is_new = claim != routing::slot_claim::admitted;
  const bool may_pace =
      protection_.frees_slots && (slots.full() || claim != routing::slot_claim::urgent);
  if (is_new &&
      !queue->gate.admits(slots.in_use(), claim == routing::slot_claim::stalled, now, may_pace))
    return false;
  if (!slots.full()) return true;
  if (is_new && !protection_.frees_slots) return false;
  if (claim == routing::slot_claim::none && queue->awaits_many_calls()) return false;
  // A handler that blocks may be the one that waits for the job.
  if (!queue->can_skip) return queue->pace.has_backlog_below(1) && queue->is_free;
  return queue->pace.has_backlog_below(max_backlog);
}

void dispatcher::transport::set_ejected(routing::worker_index index, bool is_ejected) {
  worker_queue* const queue = queue_of(index);
  if (queue == nullptr) return;
  queue->is_ejected = is_ejected;
  if (is_ejected) {
    queue->log.warn("worker_ejected", {{"worker", queue->path}});
  } else {
    queue->log.info("worker_readmitted", {{"worker", queue->path}});
  }
  queue->is_needed = true;
  queue->wake();
}

void dispatcher::transport::send(std::uint32_t call, const routing::dispatch& sent,
                                 time_point now) {
  pass_on({job_of(call, sent, now), {sent, owner_.epoch_}});
  if (may_recall(links_[sent.attempt.worker])) router_.tick_by(now + recall_period, now);
}

bool dispatcher::transport::may_recall(const worker_link& worker) const {
  return router_.has_siblings() && protection_.is_on && !batches_ && worker.queue &&
         worker.queue->can_skip &&
         worker.queue->pace.backlog() > (worker.queue->is_free ? 1U : 0U) &&
         worker.last_assigned > 0;
}

void dispatcher::transport::tick() {
  router_.tick();
  const time_point now = router_.read_clock();
  for (routing::worker_index index = 0; index < links_.size(); ++index) {
    if (!may_recall(links_[index])) continue;
    worker_queue& queue = *links_[index].queue;
    !queue.is_free&& queue.pace.is_busy(now) ? recall(index)
                                             : router_.tick_by(now + recall_period, now);
  }
}

void dispatcher::transport::recall(routing::worker_index index) {
  worker_link& worker = links_[index];
  const std::uint64_t last_assigned = std::exchange(worker.last_assigned, 0);
  lock hold(owner_.lock_);
  const std::uint64_t claimed = worker.queue->claimed;
  if (worker.queue->has_ended || worker.last_message > claimed) return;
  worker.queue->recalled = last_assigned;
  hold.unlock();
  router_.recall({index, worker.incarnation, claimed});
  router_.continue_sending(router_.read_clock());
}

std::shared_ptr<const service_job> dispatcher::transport::job_of(std::uint32_t call,
                                                                 const routing::dispatch& sent,
                                                                 time_point now) {
  if (router_.spans().is_open(call)) return traced_job_of(call, sent, now);
  return {calls_[call], &calls_[call]->job};
}

[[gnu::noinline]] std::shared_ptr<const service_job> dispatcher::transport::traced_job_of(
    std::uint32_t call, const routing::dispatch& sent, time_point now) {
  routing::call_spans& spans = router_.spans();
  auto traced = std::make_shared<service_job>(calls_[call]->job);
  traced->trace = spans.begin_attempt(call, sent.attempt, now);
  traced->begun = std::make_shared<std::atomic<time_point>>(time_point::max());
  spans.read_start_by(call, [begun = traced->begun] { return begun->load(); });
  return traced;
}

void dispatcher::transport::pass_on(assigned_attempt&& attempt) {
  const routing::worker_index index = attempt.ticket.sent.attempt.worker;
  worker_queue* const queue = queue_of(index);
  const std::uint64_t sequence = attempt.ticket.sent.attempt.sequence;
  if (gets_messages(index)) {
    links_[index].last_message = sequence;
    return send_message(router_.worker(index).handle, attempt);
  }
  links_[index].last_assigned = sequence;
  owner_.assign(queue, std::move(attempt));
}

[[gnu::noinline]] void dispatcher::transport::send_message(const caf::actor& worker,
                                                           const assigned_attempt& attempt) {
  const auto report = [owner = owner_.shared_from_this(), ticket = attempt.ticket,
                       request = attempt.job->request,
                       repeats = repeats_requests_](caf::type_erased_tuple* content) {
    if (content == nullptr) return;  // Only the deadline ends a call whose message was lost.
    if (content->match_elements<caf::error>())
      return owner->post(ended_attempt<caf::error>{ticket, content->get_as<caf::error>(0)});
    if (!content->match_elements<service_response>() ||
        content->get_as<service_response>(0).request != request) {
      // The worker may have executed the request all the same.
      return owner->post(ended_attempt<caf::error>{
          ticket, repeats ? caf::make_error(caf::sec::request_receiver_down)
                          : make_error(errc::unavailable,
                                       "the worker sent a response that is not of this request")});
    }
    owner->post(ended_attempt<any_value>{ticket, content->get_as<service_response>(0).value});
  };
  send_request(worker.home_system(), worker, report, *attempt.job);
}

void dispatcher::transport::respond(std::uint32_t call, any_value value, bool /*is_intercepted*/) {
  const std::shared_ptr<service_call> ended = std::move(calls_[call]);
  ended->respond(std::move(value));
}

void dispatcher::transport::fail(std::uint32_t call, const caf::error& reason, bool may_have_run) {
  error failure = to_error(reason);
  failure.may_have_run = may_have_run;
  std::exchange(calls_[call], {})->respond(std::move(failure));
}

void dispatcher::transport::wake_after(duration delay) {
  auto alive = caf::actor_cast<caf::strong_actor_ptr>(actor_);
  if (!alive) return;
  caf::actor_clock& clock = actor_.home_system().clock();
  clock.schedule_message(
      clock.now() + (time_.clock ? time_.clock->common_delay(delay) : delay), std::move(alive),
      caf::make_mailbox_element(nullptr, caf::make_message_id(), {}, tick_atom::value));
}

}  // namespace troupe::detail
