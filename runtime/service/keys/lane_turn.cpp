#include "runtime/service/keys/lane_turn.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/service/keys/in_place_run.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/worker/worker_responses.hpp"

namespace troupe::detail {

lane_turn::own_scope::own_scope(lane_turn& owner, const lane_setup& setup, std::uint64_t seed)
    : task_scope(seed, setup.scope->stop, setup.scope->log),
      owner_(&owner),
      host_(setup.host.get()) {
  as_caller = setup.scope->as_caller;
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
  lane_turn& own = *owner_;
  lock hold(own.lock_);
  if (own.is_shut_) [[unlikely]]
    return;
  own.added_.emplace_back(function, std::move(argument));
  if (own.is_running_ || own.is_listed_) return;
  own.is_listed_ = true;
  if (!own.self_) own.self_ = own.shared_from_this();
  hold.unlock();
  own.scheduler_->add(own);
}

std::uint64_t lane_turn::own_scope::start_timer(timer_order order) {
  lane_turn& own = *owner_;
  if (!own.is_open) return 0;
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
  running_code(lane_turn& own, key_cell* cell) noexcept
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

lane_turn::~lane_turn() { scheduler_->turns().remove(entry_); }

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

void lane_turn::run_next() {
  const posted function = std::move(taken_[next_++]);
  const running_code running(*this, is_open ? request_of(*request).cell.get() : nullptr);
  if (unconfirmed() == nullptr && mark.fingerprint == 0) [[likely]]
    return function.call(function.argument.get());
  // The function may end the turn.
  const unconfirmed_state seen = unconfirmed() != nullptr ? *unconfirmed() : unconfirmed_state();
  const unconfirmed_scope gated(seen.gate ? &seen : nullptr);
  const marked_scope marked(setup_->screen.get(), mark);
  function.call(function.argument.get());
}

void lane_turn::respond(any_result&& returned) {
  if (!unanswered_ || outcome_) return;
  if (returned) {
    outcome_.emplace(*std::move(returned));
  } else {
    outcome_.emplace(handler_failure(std::move(returned).error()));
  }
}

void lane_turn::crash(caf::error reason) {
  if (unanswered_ && !outcome_) outcome_.emplace(std::move(reason));
  end(false);
}

void lane_turn::release() { borrower != nullptr ? borrower->release_key(*this) : turn::release(); }

void lane_turn::on_end() {
  if (!sleeps_) return;
  sleeps_->clear();
  sleeps_.reset();
  scheduler_->turns().set_due(entry_, time_point::max());
}

void lane_turn::publish_next_timer() {
  const time_point due = sleeps_->next_due();
  scheduler_->turns().set_due(entry_, due);
  request_of(*request).cell->keys().ring_by(due);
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
    next_ = taken_.size();
  if (is_shut_ || has_next()) [[unlikely]]
    return true;
  taken_.clear();
  taken_.swap(added_);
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
  lock hold(lock_);
  if (is_shut_ || has_next() || !added_.empty()) [[unlikely]]
    return leave_otherwise(hold);
  if (is_open) {
    is_running_ = false;
    return false;
  }
  if (reused_by != setup_.get() || unanswered_ || !is_unshared()) [[unlikely]]
    return leave_otherwise(hold);
  hold.unlock();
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
  const std::shared_ptr<turn> last = is_listed_ || is_open ? nullptr : std::move(self_);
  hold.unlock();
  return false;
}

// The router sends a request again that gets `request_receiver_down`, so one that must not run twice gets another error.
void lane_turn::abandon() {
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
  next_ = 0;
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
