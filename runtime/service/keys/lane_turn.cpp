#include "runtime/service/keys/lane_turn.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/service/keys/key_cycles.hpp"
#include "runtime/service/keys/lane.hpp"
#include "runtime/service/worker/worker_responses.hpp"

namespace troupe::detail {
namespace {

bool holds_receiver(const quick_call& call) {
  const std::scoped_lock hold(call.cell->lock);
  const key_request* const holder = call.cell->holder;
  return holder != nullptr && holder->quick == &call &&
         holder->handler != key_request::progress::responded;
}

// The call that has closed the cycle may have looked for it while this one had no record.
error cycle_through_running(const quick_call& call) {
  if (!holds_receiver(call)) return {};
  error cycle = check_cycle(call.waiter, *call.cell);
  return cycle && holds_receiver(call) ? cycle : error();
}

}  // namespace

lane_turn::own_scope::own_scope(lane_turn& owner, const lane_setup& setup, std::uint64_t seed)
    : task_scope(seed, setup.scope->stop, setup.scope->log),
      owner_(&owner),
      host_(setup.host.get()) {
  own_turn = &owner;
  as_caller = setup.as_caller;
  traces = setup.scope->traces;
  service_id = setup.scope->service_id;
  awaited_calls = &setup.queue->awaited_calls;
  has_local_keys = setup.scope->has_local_keys;
  self = setup.scope->self;
}

void lane_turn::own_scope::post(std::uint64_t open_request_key, std::function<void()> function) {
  post_to(
      open_request_key, [](void* kept) { (*static_cast<std::function<void()>*>(kept))(); },
      make_transient<std::function<void()>>(std::move(function)));
}

[[gnu::hot]] void lane_turn::own_scope::post_to(std::uint64_t /*open_request_key*/,
                                                void (*function)(void*),
                                                std::shared_ptr<void>&& argument) {
  lock hold(owner_->lock_);
  if (!owner_->is_shut_) [[likely]]
    owner_->add_posted({function, std::move(argument)}, hold);
}

inline void lane_turn::add_posted(posted&& function, lock& hold) {
  added_.push_back(std::move(function));
  if (is_running_ || is_listed_) return hold.unlock();
  is_listed_ = true;
  if (!self_) self_ = shared_from_this();
  hold.unlock();
  scheduler_->add(*this);
}

void lane_turn::post_response(quick_call& call, loop* free_loop) {
  lane* const next = free_loop != nullptr ? free_loop->lane_for_next_step(*scheduler_) : nullptr;
  lock_.lock();
  ++answered_calls_;
  if (next == nullptr || is_running_ || is_listed_ || is_shut_ || answered_calls_ != sent_calls_) {
    lock hold(lock_, std::adopt_lock);
    return post_response_later(call, hold);
  }
  is_running_ = true;
  lock_.unlock();
  free_loop->go_on_with(*next, call);
}

[[gnu::hot, gnu::noinline]] void lane_turn::post_response_later(quick_call& call, lock& hold) {
  if (is_shut_) [[unlikely]] {
    const bool is_needed = is_running_ || is_listed_ || answered_calls_ != sent_calls_;
    const std::shared_ptr<turn> last = is_needed ? nullptr : std::move(self_);
    return hold.unlock();
  }
  const auto take = [](void* answered) {
    auto& own = *static_cast<quick_call*>(answered);
    own.caller->take_response(own);
  };
  add_posted({take, {std::shared_ptr<void>(), &call}}, hold);
}

void lane_turn::add_call(std::unique_ptr<quick_call> call) {
  ++sent_calls_;
  ++unreviewed_calls_;
  if (!has_unrecorded()) unrecorded_since_.store(call->sent, std::memory_order_relaxed);
  calls_.push(*call.release());
}

inline void lane_turn::note_recorded() noexcept {
  if (unreviewed_calls_ == 0 && unrecorded_.message == nullptr)
    unrecorded_since_.store(time_point::max(), std::memory_order_relaxed);
}

// The frame of the call lets go of it before any code of the program runs.
[[gnu::hot]] void lane_turn::take_response(quick_call& call) {
  const std::unique_ptr<quick_call> ended(&call);
  calls_.remove(call);
  if (call.wait.owns_response && !call.waiter) [[likely]] {
    --unreviewed_calls_;
    note_recorded();
  } else {
    count_response(call);
  }
  suspension::state::resume(&call.wait);
}

[[gnu::noinline]] void lane_turn::count_response(const quick_call& call) {
  const any_result& response = call.wait.response.value();
  if (call.waiter) {
    scope_.cancel_timer(call.timer);
    scope_.awaited_calls->fetch_sub(1, std::memory_order_relaxed);
    return call.waiter->end_key_call(response ? error() : response.error());
  }
  --unreviewed_calls_;
  note_recorded();
  if (response || !is_open) return;
  ++request_of_session(this)->open_key_calls;
  request->end_key_call(response.error());
}

time_point lane_turn::unrecorded_since() {
  const lock hold(lock_);  // So it sees what was stored before the turn has stopped running.
  return unrecorded_since_.load(std::memory_order_relaxed);
}

void lane_turn::post_review(std::shared_ptr<lane_turn> slow) {
  lane_turn& own = *slow;
  own.unrecorded_since_.store(time_point::max(), std::memory_order_relaxed);
  own.scope_.post_to(
      0, [](void* due) { static_cast<lane_turn*>(due)->review(); },
      std::shared_ptr<void>(std::move(slow)));
}

void lane_turn::review() {
  if (!is_open) return;
  make_record();
  for (quick_call* call = calls_.first(); call != nullptr; call = call->next_of_caller) {
    if (call->waiter) continue;
    --unreviewed_calls_;
    ++request->open_key_calls;
    request_of(*request).has_awaited_key.store(true, std::memory_order_relaxed);
    scope_.awaited_calls->fetch_add(1, std::memory_order_relaxed);
    watch_call(*call, 4 * max_unrecorded_time);
  }
  note_recorded();
}

// The other turns of a cycle may get their records later, so it looks again. The deadline is for a handler that holds its
// thread: any other call has a record that ends it.
void lane_turn::watch_call(quick_call& call, duration pause) {
  constexpr duration max_pause = std::chrono::seconds(2);
  const time_point end = call.deadline + watchdog::held_grace;
  const time_point now = scope_.now();
  if (call.waiter) {
    const error problem = now >= end
                              ? error{errc::deadline_exceeded, "no answer before the deadline"}
                              : cycle_through_running(call);
    if (problem) {
      task_frame* const waiting = std::exchange(call.wait.frame, nullptr);
      if (waiting == nullptr) return;
      call.wait_of_frame->reset();
      return waiting->interrupt(problem);
    }
  }
  call.cell->keys().requests().review(call, request);
  call.timer = scope_.start_timer(
      {.due = pause > max_pause ? end : std::min(now + pause, end),
       .call = [this, &call, pause](call_context& /*context*/) { watch_call(call, 8 * pause); }});
}

std::uint64_t lane_turn::own_scope::start_timer(timer_order order) {
  lane_turn& own = *owner_;
  if (!own.is_open) return 0;
  own.make_record();
  if (!own.sleeps_) own.sleeps_ = std::make_unique<timer_table>();
  const bool is_next = order.due < own.sleeps_->next_due();
  const std::uint64_t id = own.sleeps_->add(std::move(order));
  if (is_next) own.publish_next_timer();
  return id;
}

void lane_turn::own_scope::cancel_timer(std::uint64_t id) {
  if (owner_->sleeps_) owner_->sleeps_->remove(id);
}

/// Exists while code of the program runs for the turn.
class lane_turn::running_code {
 public:
  running_code(lane_turn& own, entity_cell* cell) noexcept
      : in_call_(own.call_), outer_(std::exchange(task_scope::of_thread, &own.scope_)) {
    if (cell != nullptr) key_of_thread = {.session = &own, .client = cell};
  }
  ~running_code() {
    key_of_thread = {};
    task_scope::of_thread = outer_;
  }
  running_code(const running_code&) = delete;
  running_code& operator=(const running_code&) = delete;

 private:
  const call_scope in_call_;
  task_scope* const outer_;
};

lane_turn::lane_turn(const key_runner_setup& runners, std::shared_ptr<const lane_setup> setup,
                     std::shared_ptr<key_scheduler> scheduler, std::uint64_t seed)
    : turn(runners, true),
      setup_(std::move(setup)),
      scheduler_(std::move(scheduler)),
      scope_(*this, *setup_, seed),
      call_{.traces = scope_.traces.get()} {
  scope = &scope_;
  entry_.owner = this;
}

lane_turn::~lane_turn() {
  scheduler_->turns().remove(entry_);
  while (calls_.first() != nullptr) std::default_delete<quick_call>()(&calls_.pop());
}

[[gnu::noinline]] lane_turn& lane_turn::make(const key_runner_setup& runners,
                                             std::shared_ptr<const lane_setup> setup,
                                             std::shared_ptr<key_scheduler> scheduler,
                                             std::uint64_t seed) {
  auto shared = make_transient<lane_turn>(runners, std::move(setup), std::move(scheduler), seed);
  lane_turn& own = *shared;
  own.context_
      .emplace(request_id{}, trace_id{}, time_point{},
               std::shared_ptr<worker_scope>(shared, &own.scope_))
      .set_key(shared);
  own.self_ = std::move(shared);
  if (!own.scheduler_->turns().add(own.entry_)) own.shut();
  return own;
}

void lane_turn::start(const std::shared_ptr<key_request>& taken) {
  unanswered_ = taken;
  context().reuse_for(taken->ids, taken->deadline, taken->attributes, taken->origin);
  call_.ids = taken->ids;
  const running_code running(*this, taken->cell.get());
  if (std::optional<any_result> at_once = begin(std::shared_ptr(taken)))
    respond(*std::move(at_once));
}

void lane_turn::start_unrecorded(entity_cell& cell, key_message& message, lane_slot& slot,
                                 time_point start, time_point deadline_of_send, bool is_timed) {
  unrecorded_ = {.message = &message, .slot = &slot, .start = start, .is_timed = is_timed};
  unrecorded_since_.store(start, std::memory_order_relaxed);
  slot.suspended.fetch_add(1, std::memory_order_relaxed);
  const bool is_call = message.kind == message_kind::quick_call;
  if (is_call) {
    auto& call = static_cast<quick_call&>(message);
    call.request =
        small_value::lasting(std::move(call.request));  // The handler may outlast the call.
    context().reuse_for(call.ids, call.deadline, call.attributes, call.origin);
  } else {
    context().reuse_for(message.ids, deadline_of_send, nullptr,
                        {.source = call_origin::kind::send});
  }
  call_.ids = message.ids;
  must_fetch_timers = true;
  const running_code running(*this, &cell);
  begin_unrecorded(cell, content_of(message), is_call);
}

[[gnu::noinline]] void lane_turn::make_record() {
  if (unrecorded_.message == nullptr) return;
  const unrecorded_request begun = std::exchange(unrecorded_, {});
  key_requests& requests = cell()->keys().requests();
  unanswered_ = requests.record_of_running(*cell(), *begun.message, begun.start);
  unanswered_->timed = key_request::timing::none;
  unanswered_->counted_in = &begun.slot->suspended;
  requests.take_running_key(*unanswered_);
  adopt(unanswered_);
  requests.begin(*unanswered_, begun.slot->path, begun.start);
  note_recorded();
}

// A context that the program has kept needs the name of the entity.
[[gnu::hot, gnu::flatten]] bool lane_turn::finish_unrecorded(any_result& returned) {
  if (!returned || is_erased || !sends.empty() || !is_unshared() ||
      !runner->count_unrecorded(context(), unrecorded_.start, unrecorded_.is_timed)) [[unlikely]]
    return false;
  key_message& message = *std::exchange(unrecorded_.message, nullptr);
  unrecorded_.slot->suspended.fetch_sub(1, std::memory_order_relaxed);
  is_open = false;
  is_over = true;
  key = nullptr;
  on_end();
  const bool is_call = message.kind == message_kind::quick_call;
  if (!is_call) message_deleter()(&message);
  runner->leave_key(*cell(), timers);
  if (!is_call) return true;
  auto& call = static_cast<quick_call&>(message);
  call.succeed(*std::move(returned), hot_loop_of_thread.own);
  return true;
}

[[gnu::cold, gnu::noinline]] void lane_turn::run_marked(const std::function<void()>& code) const {
  const marked_scope marked(setup_->screen.get(), mark);
  code();
}

template <class Code>
void lane_turn::run_code(const Code& code) {
  const running_code running(*this, is_open ? cell() : nullptr);
  const output_scope holding(output());
  if (mark.fingerprint == 0) [[likely]]
    return code();
  run_marked(std::cref(code));
}

void lane_turn::run_next() {
  const posted function = std::move(taken_[next_++]);
  run_code([&] { function.call(function.argument.get()); });
}

void lane_turn::run_response(quick_call& answered) {
  run_code([&] { take_response(answered); });
}

void lane_turn::respond(any_result&& returned) {
  if (!unanswered_ || outcome_) return;
  if (returned) {
    outcome_.emplace(*std::move(returned));
  } else {
    outcome_.emplace(handler_failure(std::move(returned).error()));
  }
}

[[gnu::noinline]] void lane_turn::crash(caf::error reason) {
  make_record();
  if (unanswered_ && !outcome_) outcome_.emplace(std::move(reason));
  end(false);
}

void lane_turn::release() { borrower != nullptr ? borrower->release_key(*this) : turn::release(); }

void lane_turn::fetch_timers() {
  entity_cell& own = borrower != nullptr ? borrower->running_cell() : *cell();
  own.lock.lock_quietly();
  if (own.has_timers() && own.holder == request.get()) timers.swap(own.extras->timers);
  own.lock.unlock();
}

void lane_turn::on_end() {
  must_fetch_timers = false;
  unrecorded_since_.store(time_point::max(), std::memory_order_relaxed);
  if (sleeps_) end_sleeps();
}

[[gnu::noinline]] void lane_turn::end_sleeps() {
  sleeps_->clear();
  sleeps_.reset();
  scheduler_->turns().set_due(entry_, time_point::max());
}

void lane_turn::publish_next_timer() {
  const time_point due = sleeps_->next_due();
  scheduler_->turns().set_due(entry_, due);
  cell()->keys().ring_by(due);
}

void lane_turn::post_timers(std::shared_ptr<lane_turn> sleeper) {
  lane_turn& own = *sleeper;
  own.scope_.post_to(
      0, [](void* due) { static_cast<lane_turn*>(due)->run_timers(); },
      std::shared_ptr<void>(std::move(sleeper)));
}

// It runs one, since the simulated time of that must pass before the next.
void lane_turn::run_timers() {
  if (!sleeps_) return;
  const time_point now = scope_.now();
  if (const std::shared_ptr<timer_order> order = sleeps_->next(now)) order->call(context());
  if (!sleeps_) return;
  if (sleeps_->next_due() > now) return publish_next_timer();
  post_timers(std::static_pointer_cast<lane_turn>(shared_from_this()));
}

bool lane_turn::claim() {
  const lock hold(lock_);
  is_listed_ = false;
  if (is_running_) [[unlikely]]
    return false;  // `shut` has it.
  is_running_ = true;
  if (is_shut_) [[unlikely]]
    next_ = taken_count_;
  if (is_shut_ || has_next()) [[unlikely]]
    return true;
  taken_.clear();
  taken_.swap(added_);
  taken_count_ = taken_.size();
  next_ = 0;
  return true;
}

void lane_turn::drop_listing() {
  shut();
  if (claim()) std::ignore = leave(nullptr);
}

void lane_turn::shut() {
  lock hold(lock_);
  is_shut_ = true;
  if (std::exchange(is_running_, true)) return;
  if (!self_) self_ = shared_from_this();
  std::ignore = leave_otherwise(hold);
}

// The program may have copied the context, moved from it or assigned to it.
bool lane_turn::is_unshared() const noexcept {
  constexpr long own_references = 3;  // `self_`, and two in the context
  return self_.use_count() == own_references && context_ && context_->key().get() == this &&
         context_->scope().get() == &scope_;
}

[[gnu::hot]] bool lane_turn::leave(const lane_setup* reused_by) {
  lock_.lock();
  const bool has_work = is_shut_ || has_next() || !added_.empty();
  if (is_open && !has_work) {
    is_running_ = false;
    lock_.unlock();
    return false;
  }
  if (has_work || reused_by != setup_.get() || unanswered_ || calls_.first() != nullptr ||
      !is_unshared()) [[unlikely]] {
    lock hold(lock_, std::adopt_lock);
    return leave_otherwise(hold);
  }
  lock_.unlock();
  reset();
  context().set_open_request_key(0);
  mark.fingerprint = 0;
  return true;
}

[[gnu::noinline]] bool lane_turn::leave_otherwise(lock& hold) {
  // Its context and its functions have objects of the program, so they end without the lock.
  for (bool was_shut = false; (is_shut_ && !was_shut) || (!is_open && context_);) {
    was_shut = is_shut_;
    hold.unlock();
    if (was_shut) abandon();
    if (!is_open) detach();
    hold.lock();
  }
  is_running_ = false;
  if (!is_listed_ && (has_next() || !added_.empty())) {
    is_listed_ = true;
    hold.unlock();
    scheduler_->add(*this);
    return false;
  }
  const bool is_needed = is_listed_ || is_open || answered_calls_ != sent_calls_;
  const std::shared_ptr<turn> last = is_needed ? nullptr : std::move(self_);
  hold.unlock();
  return false;
}

// The router sends a request again that gets `request_receiver_down`, so one that must not run twice gets another error.
void lane_turn::abandon() {
  make_record();
  if (const std::shared_ptr<key_request> job = std::move(unanswered_);
      job && key_requests::claim(*job)) {
    job->cell->keys().requests().hand_over(
        *job,
        setup_->options.repeats_begun_requests
            ? caf::make_error(caf::sec::request_receiver_down)
            : make_error(errc::unavailable, "the worker ended before it responded"),
        false);
  }
  end(false);
  for (quick_call* call = calls_.first(); call != nullptr; call = call->next_of_caller) {
    if (call->waiter && std::exchange(call->timer, 0) != 0) --*scope_.awaited_calls;
  }
  next_ = taken_count_ = 0;
  taken_.clear();
  added_.clear();  // Nobody adds to a turn that is shut.
}

// NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
turn_pool::~turn_pool() {
  for (lane_turn* const each : spare_) std::ignore = each->leave(nullptr);
}

lane_turn& turn_pool::take() {
  if (spare_.empty()) [[unlikely]]
    return lane_turn::make(*runners_, setup_, scheduler_->shared_from_this(), seeds_());
  lane_turn& taken = *spare_.back();
  spare_.pop_back();
  return taken;
}

void turn_pool::leave(lane_turn& left) {
  if (left.leave(spare_.size() < max_spare ? setup_.get() : nullptr)) spare_.push_back(&left);
}

}  // namespace troupe::detail
