#include "runtime/routing/job_router.hpp"

#include <utility>

#include "messages/error_with_cause.hpp"
#include "messages/failure_rules.hpp"

namespace troupe::routing {

namespace {

using interceptors::call_table;

caf::error rejection(routing_table::admission verdict) {
  switch (verdict) {
    case routing_table::admission::overloaded:
      return error_with_cause(
          caused_by(failure_cause::limit,
                    {errc::overloaded, "as many jobs wait for a worker as may (waiting_limit)",
                     std::chrono::milliseconds(100)}));
    case routing_table::admission::unavailable:
      return make_error(errc::unavailable, "no worker is left and none will come");
    case routing_table::admission::expired:
      return make_error(errc::deadline_exceeded, "the deadline had passed when the job came");
    case routing_table::admission::quarantined:
      return make_error(errc::poisoned, "the same input killed its workers before");
    case routing_table::admission::shed:
    case routing_table::admission::stopping:
    case routing_table::admission::accepted: break;
  }
  return make_error(errc::stopping, "the router is stopping");
}

// Each kind of background work is a caller of its own. But a call must not pass the sends of its own sender, and those of
// a handler have no name.
job_caller caller_of(const detail::call_content& content, bool gets_sends) {
  const detail::call_origin& origin = content.origin;
  const bool is_send = origin.source == detail::call_origin::kind::send;
  const std::size_t source = is_send ? 0 : static_cast<std::size_t>(origin.source);
  const call_attributes& attributes = detail::or_defaults(content.attributes);
  const std::size_t name =
      attributes.caller.empty() ? 0 : std::hash<std::string>()(attributes.caller);
  return {.id = gets_sends && origin.is_nested ? 0 : name + source,
          .is_admitted = content.origin.is_admitted,
          .may_cancel = attributes.cancel.stop_possible()};
}

}  // namespace

job_router::job_router(caf::actor_system& system, job_transport& transport, router_setup setup,
                       detail::resume_function post_resume)
    : clock_(system.clock()),
      transport_(transport),
      table_(setup.rules),
      deps_(std::move(setup)),
      resume_(std::move(post_resume)),
      calls_(deps_.gate, resume_, std::max(call_table::max_held, deps_.rules.waiting_limit)),
      spans_(deps_.spans, deps_.gate.get()),
      random_(deps_.seed) {}

job_router::~job_router() {
  const auto now = read_clock();
  const auto gone = caf::make_error(caf::sec::request_receiver_down);
  for (const auto& held : calls_.stop(now)) deliver_error(held.index, gone, false);
  for (const auto job : table_.stop())
    fail(call_of_[job.index], {errc::stopping, "the router has ended"}, gone, true, now);
  publish_metrics();
  if (deps_.metrics) deps_.metrics->end_incarnation();
}

void job_router::accept(const job_spec& job, detail::call_content&& content, time_point now,
                        std::size_t turn) {
  const call_attributes* const attributes = content.attributes.get();
  gets_sends_ |=
      content.origin.source == detail::call_origin::kind::send && !content.origin.is_nested;
  const job_caller caller = caller_of(content, gets_sends_);
  const auto step = calls_.open(job.id, job.deadline, std::move(content), now);
  open_job& added = add_job(step.index, attributes);
  added.spec = job;
  added.caller = caller;
  if (turn != 0) added.caller.id = turn;
  execute(step, now);
  send_waiting(now);
  arm(now);
  publish_metrics();
}

dispatch job_router::adopt(const job_spec& job, const call_attributes* attributes, bool is_admitted,
                           const std::string& worker, time_point arrival, time_point start) {
  const dispatch sent = table_.adopt(job, worker, arrival, start, is_admitted);
  if (!sent.attempt) return sent;
  const std::uint32_t call = calls_.reserve();
  add_job(call, attributes);
  link(call, sent.job);
  return sent;
}

void job_router::resume(resumed_call call) {
  const auto now = read_clock();
  if (call.key.interceptor_index == detail::held_call_key::cancellation) {
    cancel(call.key, now);
  } else if (const auto step = calls_.resume(call.key, std::move(call.decision), now)) {
    execute(*step, now);
  }
  send_waiting(now);
  arm(now);
  publish_metrics();
}

void job_router::count_cached_answer() {
  ++cached_answers_;
  publish_metrics();
}

void job_router::answered(const dispatch& sent, detail::any_value&& value, time_point now) {
  end_attempt(sent, errc::none, false, now);
  if (table_.answered(sent, routing_table::answer::result, now)) {
    const auto call = call_of_[sent.job.index];
    transport_.describe(call, calls_);
    const bool is_replaced = calls_.finish(call, {}, std::move(value), true, now);
    is_replaced ? deliver_intercepted(call, true) : deliver_value(call, false);
    if (table_.waiting() == 0) return;  // The delivery has published the metrics.
  }
  continue_sending(now);
}

void job_router::failed(const dispatch& sent, const caf::error& error, bool spares_worker,
                        routing_table::answer kind) {
  const auto now = read_clock();
  // A worker that only passes on the crash of another actor is alive.
  const bool has_crashed = static_cast<bool>(crash_in(error));
  note_failure(sent, error);
  end_attempt(sent, has_crashed ? errc::crashed : to_error(error).code, has_crashed, now);
  if (has_crashed) {
    lost(sent, routing_table::loss::crashed, to_error(error).text, now);
    if (spares_worker) table_.end_pause(sent.attempt);
  } else if (error == caf::sec::request_receiver_down) {
    lost(sent, routing_table::loss::dropped, to_error(error).text, now);
  } else if (table_.answered(sent, kind, now)) {
    const bool is_excused = table_.end_of(sent.job) == job_end::too_little_time &&
                            to_error(error).code == errc::deadline_exceeded;
    is_excused ? reject_as_excused(sent.job)
               : fail(call_of_[sent.job.index], to_error(error), error, true, now);
  }
  continue_sending(now);
}

void job_router::expire(time_point now) {
  for (const auto job : table_.sweep(now)) reject_unserved(job, "no answer before the deadline");
}

caf::error job_router::shed_error() const {
  return error_with_cause(caused_by(
      failure_cause::limit,
      {errc::overloaded, "the service is overloaded, and could not answer before the deadline",
       std::max<duration>(table_.queue_time(), std::chrono::milliseconds(1))}));
}

void job_router::reject_unserved(job_key job, const char* reason) {
  switch (table_.end_of(job)) {
    case job_end::other: return reject(job, errc::deadline_exceeded, reason);
    case job_end::too_little_time: return reject_as_excused(job);
    case job_end::shed: break;
  }
  const caf::error shed = shed_error();
  fail(call_of_[job.index], to_error(shed), shed, true, read_clock());
}

job_router::formed_batch job_router::next_batch(time_point now) {
  const auto worker = table_.worker_for_batch(now);
  if (!worker) return {.waited = batches_->is_waiting() ? batches_->end_wait(now) : duration{0}};
  expire(now);
  while (const auto shed = table_.shed_before_batch(now)) reject_unserved(*shed, "");
  std::vector<dispatch> members = table_.next_batch(*batches_, *worker, now);
  if (!members.empty()) {
    publish_metrics();
    return {std::move(members), batches_->end_wait(now)};
  }
  if (const auto delay = alarm_.set(batches_->wait_end(), now, batch_planner::min_wait))
    transport_.wake_after(*delay);
  return {};
}

void job_router::record_batch(std::size_t size, duration elapsed, time_point now) {
  const std::size_t workers = std::max<std::size_t>(table_.workers_up(), 1);
  batches_->record(size, elapsed, (table_.open() + workers - 1) / workers, now);
}

void job_router::split(std::span<const dispatch> batch, const caf::error& crash) {
  const auto now = read_clock();
  for (const dispatch& sent : batch) {
    note_failure(sent, crash);
    end_attempt(sent, errc::crashed, true, now);
  }
  reject_all(table_.split(batch, now), errc::crashed,
             to_error(crash).text + "; that ended a batch, whose requests are not tried again");
  arm(now);
  publish_metrics();
}

void job_router::worker_up(const child_up& event) {
  if (event.runs_on == placement::none) return;
  const auto index = table_.up(event.path, event.incarnation, event.runs_on);
  if (index >= workers_.size()) workers_.resize(index + 1);
  // A late announcement of an earlier incarnation has the handle of an actor that has ended.
  auto& worker = workers_[index];
  if (!worker.handle || event.incarnation > worker.incarnation) worker = event;
  continue_sending(read_clock());
}

void job_router::worker_down(const child_down& event) {
  reject_all(table_.down(event.path, event.incarnation, event.will_restart), errc::unavailable,
             "the last worker ended: " + event.reason.text);
  publish_metrics();
}

void job_router::workers_gone(const children_gone& event) {
  reject_all(table_.supervisor_gone(event.path), errc::unavailable,
             "the supervisor of the workers gave up: " + event.path);
  publish_metrics();
}

void job_router::recall(const attempt& last_kept) {
  for (const job_key job : table_.recall(last_kept)) {
    if (spans_.is_open(call_of_[job.index])) spans_.withdraw_attempt(call_of_[job.index]);
  }
  arm(read_clock());
}

void job_router::tick() {
  const auto now = read_clock();
  static_cast<void>(alarm_.rang(now));
  expire(now);
  for (const auto& step : calls_.tick(now)) execute(step, now);
  send_waiting(now);
  while (const auto hedge = table_.next_hedge(now))
    transport_.send(call_of_[hedge->job.index], *hedge, now);
  arm(now);
  publish_metrics();
}

void job_router::stop() {
  for (const auto& held : calls_.stop(read_clock())) deliver_intercepted(held.index, false);
  reject_all(table_.stop(), errc::stopping, "the router was asked to stop");
}

router_report job_router::report() const {
  const auto& letters = table_.dead_letters();
  return {.counters = table_.counters(),
          .waiting = table_.waiting(),
          .in_flight = table_.open() - table_.waiting(),
          .workers = table_.workers_up(),
          .dead_letters = {letters.begin(), letters.end()}};
}

void job_router::list_held(held_resources& held) const {
  held.add("jobs", table_.open() + calls_.held());
  held.add("worker slots", table_.slots_in_use());
}

void job_router::cancel(detail::held_call_key key, time_point now) {
  const error reason{errc::cancelled, "the call was cancelled"};
  const auto step = calls_.cancel(key, reason, now);
  if (!step) return;
  if (step->reached == call_table::phase::ended) return deliver_intercepted(step->index, false);
  const job_key job = open_jobs_[step->index].admitted;
  table_.cancel(job, now);
  reject(job, reason.code, reason.text);
}

void job_router::execute(call_table::step step, time_point now) {
  if (step.reached == call_table::phase::ended) return deliver_intercepted(step.index, false);
  if (step.reached != call_table::phase::passed) return;
  const auto [verdict, key] =
      table_.admit(open_jobs_[step.index].spec, now, open_jobs_[step.index].caller);
  if (verdict != routing_table::admission::accepted) {
    const auto reason =
        verdict == routing_table::admission::shed ? shed_error() : rejection(verdict);
    return fail(step.index, to_error(reason), reason, false, now);
  }
  link(step.index, key);
}

void job_router::send_waiting(time_point now) {
  if (batches_) return;
  while (const auto next = table_.next(now)) {
    if (next->attempt) {
      transport_.send(call_of_[next->job.index], *next, now);
    } else {
      reject_unserved(next->job, "no worker was free before the deadline");
    }
  }
}

void job_router::end_attempt(const dispatch& sent, errc code, bool has_crashed, time_point now) {
  const auto call = call_of_[sent.job.index];
  if (spans_.is_open(call) && table_.is_open(sent.job))
    spans_.end_attempt(call, sent.attempt, code, has_crashed, now);
}

// An error that is only passed on has its text where it has begun.
[[gnu::cold, gnu::noinline]] void job_router::note_failure(const dispatch& sent,
                                                           const caf::error& reason) {
  const auto call = call_of_[sent.job.index];
  if (!spans_.is_open(call) || !table_.is_open(sent.job)) return;
  const error failure = to_error(reason);
  if (!failure.is_passed_on && failure.code != errc::cancelled && !failure.text.empty())
    spans_.note_failure(call, sent.attempt, failure.text);
}

void job_router::lost(const dispatch& sent, routing_table::loss cause, const std::string& reason,
                      time_point now) {
  const bool crashed = cause == routing_table::loss::crashed;
  const auto jitter = crashed ? std::generate_canonical<double, 53>(random_) : 0.0;
  switch (table_.lost(sent, cause, reason, now, jitter)) {
    case routing_table::fate::parked: arm(now); break;
    case routing_table::fate::poisoned:
      if (deps_.on_poisoned && !table_.dead_letters().empty())
        deps_.on_poisoned(table_.dead_letters().back());
      reject(sent.job, errc::poisoned, reason);
      break;
    case routing_table::fate::abandoned: reject(sent.job, errc::unavailable, reason); break;
    case routing_table::fate::not_retried:
      reject(sent.job, errc::crashed, reason + "; as many jobs are tried again as may");
      break;
    case routing_table::fate::no_time:
      reject(sent.job, errc::crashed, reason + "; its deadline leaves no time for another attempt");
      break;
    case routing_table::fate::superseded: break;
  }
}

void job_router::continue_sending(time_point now) {
  send_waiting(now);
  publish_metrics();
}

void job_router::arm(time_point now) {
  constexpr duration min_timer_delay = std::chrono::microseconds(50);
  const auto due = std::min(table_.next_check(now), calls_.next_due());
  if (const auto delay = alarm_.set(due, now, min_timer_delay)) transport_.wake_after(*delay);
}

void job_router::publish_metrics() const {
  if (!deps_.metrics) return;
  const auto& counters = table_.counters();
  deps_.metrics->publish(
      {counters.answered, counters.failed, counters.poisoned, counters.quarantined,
       counters.expired, counters.abandoned, counters.refused, cached_answers_, counters.crashes,
       counters.reissued, counters.late, counters.retried, counters.not_retried, counters.hedged,
       counters.hedges_won},
      {table_.waiting(), table_.open() - table_.waiting(), table_.workers_up()});
}

void job_router::close(std::uint32_t call) {
  open_jobs_[call].on_cancel.reset();
  if (spans_.is_open(call)) spans_.end(call, calls_, read_clock());
  calls_.close(call);
  publish_metrics();  // The caller may read them as soon as it has its response.
}

void job_router::deliver_value(std::uint32_t call, bool is_intercepted) {
  detail::any_value value = calls_.take_value(call);
  close(call);
  transport_.respond(call, std::move(value), is_intercepted);
}

// The error itself cannot say whether the call may have run, because it may be that of a nested call.
void job_router::deliver_error(std::uint32_t call, const caf::error& reason, bool was_sent) {
  const bool may_have_run = was_sent || calls_.may_be_forwarded(call);
  close(call);
  transport_.fail(call, reason, may_have_run);
}

void job_router::deliver_intercepted(std::uint32_t call, bool was_sent) {
  const error& failure = calls_.response(call).failure();
  failure ? deliver_error(call, error_with_cause(failure), was_sent) : deliver_value(call, true);
}

// Interceptors see `failure`. The caller gets `original` unless they replace it.
void job_router::fail(std::uint32_t call, error failure, const caf::error& original,
                      bool was_accepted, time_point now) {
  transport_.describe(call, calls_);
  const bool is_replaced = calls_.finish(call, std::move(failure), nullptr, was_accepted, now);
  const bool was_sent = was_accepted && table_.was_sent(open_jobs_[call].admitted);
  is_replaced ? deliver_intercepted(call, was_sent) : deliver_error(call, original, was_sent);
}

void job_router::reject(job_key job, errc code, const std::string& reason) {
  fail(call_of_[job.index], {code, reason}, make_error(code, reason), true, read_clock());
}

void job_router::reject_as_excused(job_key job) {
  const error late =
      caused_by(failure_cause::too_little_time,
                {errc::deadline_exceeded,
                 "no answer before the deadline, which left a worker too little time"});
  fail(call_of_[job.index], late, error_with_cause(late), true, read_clock());
}

void job_router::reject_all(const std::vector<job_key>& jobs, errc code,
                            const std::string& reason) {
  for (const auto job : jobs) reject(job, code, reason);
}

}  // namespace troupe::routing
