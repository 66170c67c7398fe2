#include "runtime/service/keys/key_requests.hpp"

#include "messages/error_with_cause.hpp"
#include "messages/failure_rules.hpp"
#include "runtime/service/calls/caller_list.hpp"
#include "runtime/service/keys/key_cycles.hpp"
#include "runtime/service/keys/lane_timing.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/running_session.hpp"

namespace troupe::detail {
namespace {

using stage = key_request::stage;
using progress = key_request::progress;

error cancelled_call() { return {errc::cancelled, "the call was cancelled"}; }

call_origin origin_of_send(message_kind kind) noexcept {
  return {.source =
              kind >= message_kind::start ? call_origin::kind::timer : call_origin::kind::send};
}

/// For one in `lane_timing::mean_gap`. No simulation gets here, since it has no hot lanes.
bool draws_sample() noexcept {
  static constinit thread_local std::uint32_t state = 1;
  state = state * 1'664'525U + 1'013'904'223U;
  return state < UINT32_MAX / lane_timing::mean_gap;
}

error check_saved_response(const keyed_response* keyed, const key_request& request,
                           key_cluster* cluster) {
  if (error problem = check_keyed_response(keyed, request.request.get());
      problem || keyed == nullptr)
    return problem;
  const key_state& state = keyed->state;
  if (state.bytes) {
    if (error problem = cluster != nullptr ? cluster->check(state, request.is_stored)
                                           : check_no_outbox(state.sends))
      return problem;
  }
  const auto* const remote = envelope_of<remote_request>(request.request);
  return remote != nullptr ? remote->take_response(keyed->response) : error();
}

// Another node may have the key by now, so no change is confirmed. One that has released its key has none to confirm.
error check_late_response(const key_request& request) {
  if (!request.is_call() || request.is_stored || request.is_released ||
      request.origin.source == call_origin::kind::send)
    return {};
  return uncertain_owner();
}

error reason_of_clearing(local_keys& keys) {
  return not_run(keys.closure() ? keys.closure() : lost_key());
}

// For a timer that has failed. It needs the lock of the key.
bool retries_timer(local_keys& keys, const key_request& request, const error& problem,
                   time_point now) {
  entity_cell& cell = *request.cell;
  return cell.holder == &request ? keys.lifecycle().retry_timer(cell, problem, now)
                                 : keys.setup().cluster != nullptr;
}

// A repetition, a version that the caller has named and the error of another service say nothing about this node.
void report_failed_attempt(const key_request& request, const error& problem, key_cluster* cluster) {
  if (cluster != nullptr && !request.origin.is_repeated &&
      or_defaults(request.attributes).version.empty() && !problem.is_passed_on &&
      evidence_in(problem) == call_outcome::failed)
    cluster->note_failed_attempt(request.cell->name);
}

/// For a stored key that the request has taken. Returns false if that has no state for a notice.
[[gnu::noinline]] bool begin_stored_turn(key_request& request) {
  const key_extras& extras = *request.cell->extras;
  request.is_stored = true;
  request.gate = {extras.committer, &extras.committer->gate};
  if (extras.committer->is_pipelined) request.uncommitted_version = extras.version;
  return extras.bytes || request.is_timer ||
         !envelope_of<remote_request>(request.request)->needs_state();
}

inline bool begin_turn(key_request& request) {
  return !request.cell->is_stored() || begin_stored_turn(request);
}

/// The key stays as it is, and waits for its cluster.
[[gnu::noinline]] void end_stored_turn(key_request& request, const error& problem,
                                       key_state* changed, time_point now) {
  entity_cell& cell = *request.cell;
  if (request.is_timer && problem) cell.keys().setup().cluster->report(cell.name, problem);
  const std::lock_guard hold(cell.lock);
  if (cell.holder != &request) return;
  cell.holder = nullptr;
  cell.phase = key_phase::committing;
  cell.used = request.start;
  cell.extras->busy_time += now - request.start;
  if (changed != nullptr) cell.extras->next_start = start_reason::restarted;
  if (changed != nullptr && changed->output) changed->output->await_commit();
  if (request.is_timer) return cell.extras->committer->end_timer(problem, changed, true);
  envelope_of<remote_request>(request.request)->take_turn(changed);
}

// A timer or a notice whose actor was stopped before its handler began ends like those in the mailbox.
bool is_unneeded(const key_request& request, const error& problem) {
  const entity_cell& cell = *request.cell;
  if (request.is_call() || request.kind == message_kind::send) return false;
  const bool has_begun = cell.keys().setup().saves()
                             ? problem.may_have_run && problem.code != errc::unavailable
                             : request.handler != progress::not_begun;
  const std::lock_guard hold(cell.lock);
  return !has_begun && cell.holder == &request && cell.is_ending();
}

void end_suspension(key_request& request) noexcept {
  if (auto* const count = std::exchange(request.counted_in, nullptr))
    count->fetch_sub(1, std::memory_order_relaxed);
}

void report_release(const any_value& content) {
  if (const auto* const remote = envelope_of<remote_request>(content)) remote->on_release();
}

// The node of its sender counts the failure of a send from a stream.
void end_send(const entity_cell& cell, const remote_request* streamed, const error& problem) {
  const bool is_reported = streamed != nullptr && streamed->report_end(problem);
  if (problem && !is_reported) cell.losses()->count(problem);
}

// Each request of a chain keeps the one that awaits it, so their destructors must not nest.
[[gnu::noinline]] void end_chain(std::shared_ptr<const keyed_request>&& waiter) noexcept {
  static constinit thread_local std::shared_ptr<const keyed_request>* next = nullptr;
  if (next != nullptr && !*next) return next->swap(waiter);
  std::shared_ptr<const keyed_request> own = std::move(waiter);
  auto* const outer = std::exchange(next, &own);
  while (own) std::exchange(own, nullptr).reset();
  next = outer;
}

}  // namespace

key_request::~key_request() {
  if (awaiting.use_count() == 1) end_chain(std::move(awaiting));
}

error lost_key() { return {errc::unavailable, "the node has lost the key during the request"}; }

error uncertain_owner() {
  return {errc::unavailable,
          "the node is no longer sure that it owns the key, so it has undone the change"};
}

outgoing_request outgoing_request_of(const key_request& request) {
  return {.content = enclose<key_envelope>(request.request, request.self),
          .deadline = request.deadline,
          .id = request.ids.request,
          .trace = request.ids.trace,
          .attributes = request.attributes,
          .sent = request.start,
          .is_item = request.is_item,
          .origin = request.origin};
}

inline message_kind key_requests::kind_of_call(const call_origin& origin) const noexcept {
  for (const std::uint32_t service : origin.waiting) {
    if (service == keys_.id()) return message_kind::admitted_call;
    if (service == 0) break;
  }
  return origin.is_nested ? message_kind::nested_call : message_kind::outside_call;
}

[[gnu::noinline]] void key_requests::watch_cancellation(key_request& call) {
  call.on_cancel = std::make_unique<key_request::cancellation>(
      call.attributes->cancel, [this, weak = std::weak_ptr(call.self)] {
        if (const auto alive = weak.lock()) interrupt(*alive, cancelled_call());
      });
}

inline bool key_requests::submit(key_request& call,
                                 const std::shared_ptr<const keyed_request>& waiter,
                                 delivery& outcome, error& problem) {
  call.origin.is_admitted = call.kind == message_kind::admitted_call;
  if (call.attributes && call.attributes->cancel.stop_possible()) watch_cancellation(call);
  if (waiter) note_waiter(call, waiter);
  watch_deadline(call);
  entity_cell& cell = *call.cell;
  if (!keys_.turns().try_accept(cell, call, call.kind, false)) {
    owned_message message(&call);
    outcome = keys_.turns().accept(cell, message, false, problem);
    if (outcome != delivery::accepted) return false;
  }
  if (call.on_cancel || (waiter && call.is_waiting)) check_accepted(call, waiter);
  return true;
}

// The callback of a cancellation has no effect before the call is in the mailbox.
[[gnu::noinline]] void key_requests::check_accepted(
    key_request& call, const std::shared_ptr<const keyed_request>& waiter) {
  if (call.on_cancel && call.attributes->cancel.stop_requested()) interrupt(call, cancelled_call());
  if (!waiter || call.reached != stage::waiting) return;
  if (const error cycle = check_cycle(waiter, *call.cell)) {
    keys_.log.warn("keys_wait_in_circle", {{"service", keys_.name()}});
    return interrupt_waiting(call, cycle);
  }
  if (keys_.setup().cluster) keys_.setup().cluster->report_wait(*call.cell, *waiter);
}

[[gnu::hot]] delivery key_requests::call(entity_cell& cell, outgoing_request& request,
                                         key_callback& done, error& problem) {
  const key_lifetime* const session = std::exchange(awaiting_key::of_thread, nullptr);
  const std::shared_ptr<const keyed_request>& waiter = request_of_session(session);
  const auto call = make_transient<key_request>(kind_of_call(request.origin),
                                                log_context{request.id, request.trace}, nullptr);
  call->name = &cell.name;
  call->attributes.swap(request.attributes);
  call->request.swap(request.content);
  call->done.swap(done);
  call->cell = cell.shared_from_this();
  call->self = call;
  call->origin = request.origin;
  call->is_item = request.is_item;
  call->deadline = request.deadline;
  call->sent = request.sent == time_point{} ? keys_.now() : request.sent;
  delivery outcome = delivery::accepted;
  if (submit(*call, waiter, outcome, problem)) return outcome;
  release(*call);
  request.content.swap(call->request);
  request.attributes = call->attributes;
  done.swap(call->done);
  if (outcome == delivery::rejected) note_rejection(cell, call.get(), call->origin, problem);
  if (outcome == delivery::left_to_cluster) awaiting_key::of_thread = session;
  if (outcome == delivery::left_to_cluster && waiter) --waiter->open_key_calls;
  return outcome;
}

inline void key_requests::set_times(key_request& call, const task_frame& frame,
                                    bool is_sample) const {
  call.deadline = frame.context().deadline();
  const loop* const near = keys_.scheduler().near();
  const bool samples = near != nullptr && keys_.scheduler().samples() && !frame.max_time;
  if (samples && !is_sample) {
    call.timed = key_request::timing::none;
    call.sent = near->now();
    return;
  }
  if (samples) call.timed = key_request::timing::sample;
  call.sent = keys_.now();
  if (frame.max_time)
    call.deadline = std::min(call.deadline, deadline_after(call.sent, *frame.max_time));
}

void key_requests::await(entity_cell& cell, planned_call& plan, task_frame& frame,
                         std::shared_ptr<suspension::state>& wait) {
  loop* const near = keys_.scheduler().near();
  const bool is_sample = near != nullptr && draws_sample();
  if (near == nullptr || is_sample || !keys_.scheduler().takes_quick_calls() ||
      !quick_call::send(cell, plan, frame, *near, wait)) [[unlikely]]
    wait = await_with_record(cell, plan, frame, is_sample);
}

[[gnu::hot, gnu::noinline]] std::shared_ptr<suspension::state> key_requests::await_with_record(
    entity_cell& cell, planned_call& plan, task_frame& frame, bool is_sample) {
  const call_context& context = frame.context();
  shared_attributes attributes = context.nested_attributes();
  if (attributes != context.scope()->as_caller && check_attributes(attributes)) return nullptr;
  const call_origin origin = context.nested_origin(true);
  auto call = make_transient<awaited_request>(kind_of_call(origin),
                                              log_context{context.id(), context.trace()}, frame);
  call->name = &cell.name;
  call->attributes.swap(attributes);
  call->request = small_value::lasting(std::move(plan.request));
  call->cell = {std::move(plan.client), &cell};
  call->self = call;
  call->origin = origin;
  call->scope = context.scope();
  call->open_request_key = context.open_request_key();
  if (auto* const open = call->scope->awaited_calls) open->fetch_add(1, std::memory_order_relaxed);
  set_times(*call, frame, is_sample);
  delivery outcome = delivery::accepted;
  error problem;
  if (!submit(*call, request_of_session(context.key().get()), outcome, problem))
    reject(*call->cell, owned_message(call.get()), not_run(std::move(problem)));
  suspension::state* const wait = &call->wait;
  return {std::move(call), wait};
}

// The scope keeps what `awaited_calls` points at.
inline void key_requests::resume(std::shared_ptr<key_request>&& request, any_result&& response) {
  auto& call = static_cast<awaited_request&>(*request);
  const std::shared_ptr<worker_scope> scope = std::move(call.scope);
  if (auto* const open = scope->awaited_calls) open->fetch_sub(1, std::memory_order_relaxed);
  call.wait.owns_response = call.may_own_response && response;
  call.wait.response.emplace(std::move(response));
  scope->post_to(call.open_request_key, &suspension::state::resume,
                 {std::move(request), &call.wait});
}

inline void key_requests::watch_deadline(key_request& request) {
  deadlines_.add(request, keys_.thread());
  keys_.expect(request.deadline);
}

inline void key_requests::count_as_open(key_request& request) noexcept {
  if (!std::exchange(request.is_open_work, true)) keys_.activity().add();
}

inline std::shared_ptr<key_request> key_requests::release(key_request& request) {
  deadlines_.remove(request);
  end_suspension(request);
  if (std::exchange(request.is_open_work, false)) keys_.activity().remove();
  return std::move(request.self);
}

[[gnu::noinline]] void key_requests::reject(const entity_cell& cell, owned_message message,
                                            const error& reason) {
  if (message->kind == message_kind::command || message->kind == message_kind::start) return;
  if (message->is_send()) {
    note_rejection(cell, nullptr, origin_of_send(message->kind), reason);
    return end_send(cell, streamed_send_in(*message), reason);
  }
  key_request& call = call_of(*message.release());
  note_rejection(cell, &call, call.origin, reason);
  call.is_awaited ? resume(std::shared_ptr(call.self), reason)
                  : deliver_response(std::move(call.done), reason, keys_.log);
  release(call);
}

std::shared_ptr<key_request> key_requests::record_of(quick_call& quick) {
  auto call = make_transient<key_request>(kind_of_call(quick.origin), quick.ids, quick.attributes);
  call->name = &quick.cell->name;
  call->request = small_value::lasting(quick.request);
  call->cell = quick.cell;
  call->self = call;
  call->quick = &quick;
  call->done = [&quick](any_result&& response) { quick.respond(std::move(response)); };
  call->origin = quick.origin;
  call->origin.is_admitted = call->kind == message_kind::admitted_call;
  call->sent = call->start = quick.sent;
  call->deadline = quick.deadline;
  call->timed = key_request::timing::none;
  deadlines_.add(*call, keys_.thread());
  return call;
}

void key_requests::review(quick_call& quick, const std::shared_ptr<const keyed_request>& waiter) {
  entity_cell& cell = *quick.cell;
  key_effects effects;
  cell_lock hold(cell.lock);
  quick.waiter = waiter;
  if (quick.is_in_mailbox) {
    keys_.turns().record(cell, quick, effects);
    keys_.turns().hasten(cell, effects);
  }
  const std::shared_ptr<key_request> call = quick.record.lock();
  hold.unlock();
  keys_.turns().apply(cell, effects);
  if (call) check_accepted(*call, waiter);
}

// The handler refers to the content of a send, so that stays where it is.
std::shared_ptr<key_request> key_requests::record_of_running(entity_cell& cell,
                                                             key_message& message,
                                                             time_point start) {
  if (message.kind == message_kind::quick_call) {
    std::shared_ptr<key_request> call = record_of(static_cast<quick_call&>(message));
    keys_.ring_by(call->deadline);
    return call;
  }
  if (message.operations == &shared_content) return record_of(cell, owned_message(&message), start);
  const auto free_message = [&message](const void* /*content*/) { message_deleter()(&message); };
  return record_of_send(cell, message, {content_of(message), free_message}, start);
}

// A key that was cleared meanwhile goes on without the request.
void key_requests::take_running_key(key_request& request) {
  entity_cell& cell = *request.cell;
  count_as_open(request);
  request.took_key = request.has_state = true;
  request.handler = progress::begun;
  cell.lock.lock();
  request.state.worker.swap(cell.worker);
  if (cell.is_cleared) return keys_.turns().leave(cell);
  cell.phase = key_phase::held;
  cell.holder = &request;
  cell.lock.unlock();
}

std::shared_ptr<key_request> key_requests::record_of(entity_cell& cell, owned_message message,
                                                     time_point now) {
  if (message->is_call()) return call_of(*message.release()).self;
  return record_of_send(cell, *message, message->operations->share(storage_of(*message)), now);
}

std::shared_ptr<key_request> key_requests::record_of_send(entity_cell& cell,
                                                          const key_message& message,
                                                          any_value&& content, time_point now) {
  auto request = make_transient<key_request>(message.kind, message.ids, message.attributes);
  request->name = &cell.name;
  request->request = std::move(content);
  request->cell = cell.shared_from_this();
  request->self = request;
  request->origin = origin_of_send(message.kind);
  request->is_timer = message.kind == message_kind::timer;
  request->is_start = message.kind == message_kind::start;
  request->sent = request->start = now;
  const key_cluster* const cluster = request->is_timer ? keys_.setup().cluster.get() : nullptr;
  request->deadline =
      now + (cluster != nullptr ? cluster->time_of_timer(cell.deadline()) : cell.send_time());
  return request;
}

bool key_requests::take_key(key_request& request) {
  entity_cell& cell = *request.cell;
  const key_setup& setup = keys_.setup();
  if (setup.cluster) {
    request.service = keys_.name();
    request.hold = ++last_hold_;
  }
  if (setup.saves() && !request.is_timer)
    request.release = [this, &request] {
      const output_scope outside(nullptr);
      const any_value content = request.request;
      if (free_key(request, nullptr)) report_release(content);
    };
  count_as_open(request);
  cell_lock hold(cell.lock);
  if (cell.is_cleared) {
    hold.release();
    keys_.turns().leave(cell);
    finish(request, reason_of_clearing(keys_));
    return false;
  }
  const key_timers::value_type* const timer =
      request.is_timer ? keys_.lifecycle().due_timer(cell) : nullptr;
  cell.phase = key_phase::held;
  cell.holder = &request;
  request.took_key = true;
  keys_.lifecycle().lend(cell, request.state);
  request.has_state = request.state.worker || request.state.bytes;
  if (request.state.bytes) request.next_start = cell.extras->next_start;
  if (cell.extras && cell.extras->deferred_calls > 0) admit_answer(request);
  if (!begin_turn(request)) [[unlikely]] {
    hold.unlock();
    finish(request, not_run(unwanted_notice()));
    return false;
  }
  return timer == nullptr || take_timer(request, *timer, hold);
}

bool key_requests::take_timer(key_request& request, const key_timers::value_type& timer,
                              cell_lock& hold) {
  const key_setup& setup = keys_.setup();
  request.origin.is_repeated = timer.second.attempts > 0 || !timer.second.reason.empty();
  pass_timer(request.state.timers, std::string(timer.first), keys_.now());
  if (!setup.cluster) return true;
  const std::string bytes = timer.second.request;
  hold.unlock();
  any_result content = setup.cluster->decode_timer(bytes);
  if (!content) {
    finish(request, not_run(content.error()));
    return false;
  }
  request.request = *std::move(content);
  return true;
}

// The calls whose replies the key keeps may have all slots of the service, and wait for this message.
[[gnu::noinline]] void key_requests::admit_answer(key_request& request) const {
  auto& waiting = request.origin.waiting;
  if (std::ranges::count(waiting, keys_.id()) > 0 ||
      (request.is_call() && keys_.setup().suspends(request.request.get())))
    return;
  std::shift_right(waiting.begin(), waiting.end(), 1);
  waiting.front() = keys_.id();
  request.is_answer = true;
}

// Beyond `max_messages` they take the room of other calls, so that their number has a bound.
void key_requests::defer(key_request& call) {
  const std::lock_guard hold(call.cell->lock);
  if (call.handler == progress::responded) return;
  call.is_deferred = call.is_kept_by_key = true;
  ++call.cell->more().deferred_calls;
  call.is_kept_at_router = call.reached == stage::routed &&
                           keys_.parts().runners->add_deferred(keys_.setup().max_messages());
}

[[gnu::noinline]] void key_requests::end_deferral(key_request& call) {
  --call.cell->extras->deferred_calls;
  if (call.is_kept_at_router) keys_.parts().runners->remove_deferred();
}

void key_requests::route(key_request& request) {
  const output_scope outside(nullptr);  // The handler of another request may have made way.
  deadlines_.remove(request);
  request.reached = stage::routed;
  routed_service_client& runners = *keys_.parts().runners;
  outgoing_request outgoing = outgoing_request_of(request);
  key_callback done = [this, &request](any_result&& response) {
    finish(request, std::move(response));
  };
  if (!request.is_start) return runners.send(std::move(outgoing), std::move(done));
  // No fallback can take it. Among several versions, the next request chooses the one that starts.
  error problem =
      runners.needs_permits() ? unwanted_notice() : runners.send_to_router(outgoing, done, true);
  if (problem) deliver_response(std::move(done), not_run(std::move(problem)), keys_.log);
}

void key_requests::count_suspension(key_request& request,
                                    std::atomic<std::size_t>& count) noexcept {
  request.counted_in = &count;
  count.fetch_add(1, std::memory_order_relaxed);
}

void key_requests::begin(key_request& request, const std::string& worker, time_point now) {
  request.worker = &worker;
  request.attempt_start = now;
  if (!request.is_call()) watch_deadline(request);
  request.reached.store(stage::running, std::memory_order_release);
}

bool key_requests::claim(key_request& request) noexcept {
  stage expected = stage::running;
  return request.reached.compare_exchange_strong(expected, stage::in_transit);
}

[[gnu::noinline]] void key_requests::hand_over(key_request& request, attempt_outcome outcome,
                                               bool routes) {
  deadlines_.remove(request);
  request.reached = stage::routed;
  end_suspension(request);
  own_attempt attempt{.worker = *request.worker,
                      .start = request.attempt_start,
                      .outcome = std::move(outcome),
                      .spans = std::move(request.spans)};
  const std::shared_ptr<local_keys> alive =
      keys_.shared_from_this();  // The request may end at once.
  const routed_service_client& runners = *keys_.parts().runners;
  auto done = [this, &request](any_result&& response) { finish(request, std::move(response)); };
  runners.parts().calls->adopt(runners.make_begun_call(outgoing_request_of(request), done),
                               std::move(attempt), routes);
}

[[gnu::hot, gnu::flatten]] void key_requests::succeed(key_request& request, any_value&& response,
                                                      time_point now, bool routes) {
  // Only a response that is remembered has other readers.
  if (request.is_awaited && (!request.took_key || !keys_.setup().saves()) &&
      or_defaults(request.attributes).idempotency_key.empty())
    static_cast<awaited_request&>(request).may_own_response = true;
  if (!request.is_awaited || request.took_key)
    return succeed_otherwise(request, std::move(response), now, routes);
  if (request.awaiting) --request.awaiting->open_key_calls;
  resume(release(request), std::move(response));
}

// The callback of a nested call only posts to its worker, and that of a remote one is the runtime's. The others are promised to run one at a time.
[[gnu::noinline]] void key_requests::succeed_otherwise(key_request& request, any_value&& response,
                                                       time_point now, bool routes) {
  key_effects effects;
  any_result outcome(std::move(response));
  const bool responds = !request.took_key || give_back_key(request, outcome, now, effects);
  entity_cell& cell = *request.cell;
  keys_.turns().notify(effects);
  if (!outcome || !request.is_call() || request.origin.is_nested ||
      envelope_of<remote_request>(request.request) != nullptr) {
    if (responds) respond(request, std::move(outcome));
    keys_.turns().schedule(cell, effects.destination);
    release(request);
    return;
  }
  count_as_open(request);
  std::function<void()> deliver = [this, call = request.self] { deliver_answer(*call); };
  request.response = *std::move(outcome);
  request.reached.store(stage::answered, std::memory_order_release);
  keys_.parts().runners->parts().calls->run_between_callbacks(std::move(deliver), routes);
  keys_.turns().schedule(cell, effects.destination);
}

void key_requests::deliver_answer(key_request& request) {
  stage expected = stage::answered;
  if (!request.reached.compare_exchange_strong(expected, stage::ended)) return;
  respond(request, std::move(request.response));
  release(request);
}

void key_requests::finish(key_request& request, any_result&& response) {
  const std::shared_ptr<key_request> alive = request.self;
  if (!response && keys_.permits().pause(request, response.error())) return;
  if (request.is_timer && !response && response.error().code == errc::stopping &&
      request.handler == progress::not_begun) {  // Its next periods would hold up the stop.
    std::erase_if(request.state.timers,
                  [](const auto& named) { return named.second.period > duration{0}; });
  }
  if (!response && is_unneeded(request, response.error())) response = not_run(unwanted_notice());
  key_effects effects;
  // The timer of a key that the cluster has cleared is no lost message.
  const bool responds = request.took_key ? give_back_key(request, response, keys_.now(), effects)
                                         : !(request.is_timer && keys_.setup().cluster);
  const bool had_permit = keys_.permits().give_back(request);
  keys_.turns().notify(effects);  // Notices go before the response.
  if (responds) respond(request, std::move(response));
  keys_.turns().schedule(*request.cell, effects.destination);
  if (had_permit) keys_.offer_ready_keys(true, false);
  release(request);
}

namespace {

// A `stop` has overtaken the send on its way to the handler. Like those behind it, it is for the next entity.
bool is_for_next_entity(const key_request& request, const error& problem) {
  const entity_cell& cell = *request.cell;
  return request.kind == message_kind::send && cell.holder == &request && cell.is_ending() &&
         !cell.is_spawned && !cell.keys().closure() &&
         (!problem.may_have_run || problem.code == errc::unavailable);
}

}  // namespace

[[gnu::noinline]] bool key_requests::keep_for_next_entity(key_request& request,
                                                          const error& problem, time_point now,
                                                          key_effects& effects) {
  const std::lock_guard hold(request.cell->lock);
  if (!is_for_next_entity(request, problem)) return false;
  any_value content = request.request;
  keys_.turns().put_back(*request.cell, *make_message(message_kind::send, request.ids,
                                                      request.attributes, &content, shared_content)
                                             .release());
  free_key(request, keys_.setup().saves() ? nullptr : &request.state, now, effects);
  return true;
}

namespace {

// No message may find an object that has not started. It needs the lock.
void fail_start(key_request& request, const error& problem) {
  if (request.cell->is_paused) request.cell->life->has_started = false;
  request.failure = std::make_unique<key_end>(key_end::by(end_reason::failed, problem));
  request.failure->runs_hook = false;
}

}  // namespace

bool key_requests::give_back_key(key_request& request, any_result& response, time_point now,
                                 key_effects& effects) {
  const progress reached = request.handler.exchange(progress::responded);
  const bool saves = keys_.setup().saves();
  const bool has_begun = saves ? request.is_worker_taken.load() : reached != progress::not_begun;
  if (!response && !has_begun && keep_for_next_entity(request, response.error(), now, effects))
    return false;
  if (saves) return give_back_saved_key(request, response, now, effects);
  const std::lock_guard hold(request.cell->lock);
  if (request.is_kept_by_key) end_deferral(request);
  if (request.is_start && !has_begun) fail_start(request, response.error());
  if (reached == progress::begun) {
    request.is_outlived = true;
    keys_.turns().count_blocked_mailbox(*request.cell);
  } else {
    free_key(request, &request.state, now, effects);
  }
  return request.is_call() ||
         !request.is_released;  // The runner counts the failure of a stashed send.
}

namespace {

error problem_of_saved_turn(local_keys& keys, key_request& request, const any_result& response,
                            const keyed_response* keyed, time_point now) {
  key_cluster* const cluster = keys.setup().cluster.get();
  error problem = response ? check_saved_response(keyed, request, cluster) : response.error();
  if (problem) report_failed_attempt(request, problem, cluster);
  return problem || keys.gate().is_open_at(now) ? problem : check_late_response(request);
}

// Needs the lock of the key. `change` is a response with a new state.
void accept_change(local_keys& keys, const key_request& request, const keyed_response& change,
                   error& problem) {
  if (request.cell->holder != &request) {
    if (!request.is_released) problem = lost_key();
  } else if (change.identity) {
    keys.remembered(*request.attributes).add(request.cell->name, *change.identity);
  }
}

// Needs the lock. A request that was refused in place has taken the object only for a retry.
void return_unused_object(key_request& request, const key_state* changed) {
  entity_cell& cell = *request.cell;
  if (changed == nullptr && cell.has_bytes() && !cell.worker &&
      !request.is_worker_taken.exchange(true))
    cell.worker.swap(request.state.worker);
}

// The effects leave before the next handler can emit anything.
void release_and_advance(const key_request& request, turn_output* output, cell_lock& hold,
                         key_effects& effects) {
  entity_cell& cell = *request.cell;
  if (output != nullptr) {
    hold.unlock();
    output->release();
    hold.lock();
  }
  if (cell.holder == &request) cell.keys().turns().advance(cell, effects);
}

}  // namespace

bool key_requests::give_back_saved_key(key_request& request, any_result& response, time_point now,
                                       key_effects& effects) {
  const keyed_response* const keyed = response ? envelope_of<keyed_response>(*response) : nullptr;
  error problem = problem_of_saved_turn(keys_, request, response, keyed, now);
  key_state* state = nullptr;
  std::shared_ptr<turn_output> output;
  if (!problem) {
    // NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): null is a problem
    output = keyed->state.output;
    if (keyed->state.bytes) state = &keyed->state;
  }
  if (output && state == nullptr) output->release();
  bool comes_again = request.is_timer;
  if (request.is_stored) {
    end_stored_turn(request, problem, state, now);
  } else {
    cell_lock hold(request.cell->lock);
    comes_again = problem && request.is_timer && retries_timer(keys_, request, problem, now);
    if (state != nullptr) accept_change(keys_, request, *keyed, problem);
    if (request.cell->holder == &request) {
      return_unused_object(request, state);
      store_state(request, state, now, effects);
      release_and_advance(request, output.get(), hold, effects);
    }
  }
  response = problem ? any_result(std::move(problem)) : any_result(any_value(keyed->response));
  return !comes_again;
}

void key_requests::free_key(key_request& request, key_state* changed, time_point now,
                            key_effects& effects) {
  if (request.cell->holder != &request) return;
  store_state(request, changed, now, effects);
  keys_.turns().advance(*request.cell, effects);
}

void key_requests::store_state(key_request& request, key_state* changed, time_point now,
                               key_effects& effects) {
  entity_cell& cell = *request.cell;
  if (cell.is_spawned) effects.ended_turn = std::move(cell.life->suspended);
  cell.used = now;
  cell.turn_time.record(now - request.start);
  if (key_turns::is_slow_for_streams(cell)) keys_.turns().return_streamed(cell, true, effects);
  if (changed != nullptr) {
    keys_.lifecycle().store(cell, *changed, request.failure ? *request.failure : key_end(),
                            effects);
  } else if (!cell.has_bytes() && !cell.is_stored()) {
    keys_.lifecycle().end(cell, {}, effects);
  }
  if (cell.extras) {
    cell.extras->version += changed != nullptr ? 1 : 0;
    const bool is_sample = request.timed == key_request::timing::sample;
    cell.extras->busy_time += (now - request.start) * (is_sample ? lane_timing::mean_gap : 1);
  }
}

[[gnu::noinline]] bool key_requests::free_key(key_request& request, key_state* changed) {
  const time_point now = keys_.now();
  key_effects effects;
  cell_lock hold(request.cell->lock);
  const bool had_key = request.cell->holder == &request;
  free_key(request, changed, now, effects);
  hold.unlock();
  keys_.turns().apply(*request.cell, effects);
  return had_key;
}

void key_requests::end_handler(key_request& request) {
  const bool has_responded = request.handler.exchange(progress::handled) == progress::responded;
  if (has_responded || request.is_released) free_key(request, &request.state);
  if (has_responded && request.blocks_mailbox) keys_.activity().remove();
}

void key_requests::respond(key_request& request, any_result&& response) {
  if (request.is_start) return;
  if (!response) {
    note_outcome(*request.cell, &request, response.error());
  } else if (request.awaiting) {
    --request.awaiting->open_key_calls;
  }
  if (!request.is_call()) {
    return end_send(*request.cell, envelope_of<remote_request>(request.request),
                    response ? error() : response.error());
  }
  if (request.is_awaited) return resume(std::shared_ptr(request.self), std::move(response));
  invoke_callback(request.done, std::move(response), keys_.log);
  request.done = nullptr;
}

void key_requests::note_outcome(const entity_cell& cell, const key_request* call,
                                const error& problem) const {
  if (call != nullptr && call->awaiting) call->awaiting->end_key_call(problem);
  if (keys_.setup().cluster) keys_.setup().cluster->report(cell.name, problem);
}

void key_requests::note_rejection(const entity_cell& cell, const key_request* call,
                                  const call_origin& origin, const error& reason) const {
  note_outcome(cell, call, reason);
  if (verdict_on(reason).counts_against != blame::nobody)
    keys_.parts().runners->count_rejection(origin);
}

[[gnu::noinline]] void key_requests::interrupt(key_request& request, const error& reason) {
  if (request.reached == stage::waiting) {
    // A call that has waited only for a worker is one of the router's, which knows the load.
    if (keys_.permits().take_ready_call(*request.cell, &request, time_point::max())) return;
    const bool is_alarm = reason.code == errc::deadline_exceeded && reason.text.empty();
    return interrupt_waiting(request, is_alarm ? waited_too_long_for_key() : reason);
  }
  if (claim(request)) {
    if (keys_.setup().saves() && !request.took_key) end_borrow(request);
    const error late{errc::deadline_exceeded, "no answer before the deadline"};
    return hand_over(request, error_with_cause(reason.text.empty() ? late : reason), false);
  }
  if (request.reached == stage::answered && reason.code != errc::cancelled)
    keys_.parts().runners->parts().calls->run_alone([&] { deliver_answer(request); });
}

void key_requests::end_borrow(const key_request& call) {
  entity_cell& cell = *call.cell;
  key_effects effects;
  cell_lock hold(cell.lock);
  if (!cell.extras || cell.extras->borrower != static_cast<const key_message*>(&call)) return;
  cell.extras->borrower = nullptr;
  keys_.turns().advance(cell, effects);
  hold.unlock();
  keys_.turns().apply(cell, effects);
}

void key_requests::interrupt_waiting(key_request& request, const error& reason) {
  entity_cell& cell = *request.cell;
  cell_lock hold(cell.lock);
  if (request.reached != stage::waiting) return;
  owned_message removed = keys_.turns().remove(cell, request);
  key_effects effects;
  // A key that has begun only for this call has no state.
  const bool is_between_objects = cell.is_paused || (cell.life && cell.life->restarts);
  if (!request.is_waiting && !is_between_objects && !cell.worker && !cell.has_bytes() &&
      !cell.is_stored())
    keys_.lifecycle().end(cell, {}, effects);
  if (cell.is_paused && cell.phase == key_phase::ready) keys_.turns().advance(cell, effects);
  const bool was_last_blocked = cell.holder != nullptr && cell.mailbox.first() == nullptr &&
                                std::exchange(cell.holder->blocks_mailbox, false);
  hold.unlock();
  keys_.turns().notify(effects);
  if (was_last_blocked) keys_.activity().remove();
  reject(cell, std::move(removed), not_run(reason));
}

time_point key_requests::end_overdue(time_point latest_deadline, const error& reason) {
  for (const std::shared_ptr<key_request>& request : deadlines_.find_due(latest_deadline))
    interrupt(*request, reason);
  return deadlines_.next_due();
}

}  // namespace troupe::detail
