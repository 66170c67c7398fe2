#include "runtime/service/keys/turn.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

bool has_children(const entity_cell& cell) {
  const std::scoped_lock hold(cell.lock);
  return cell.life && cell.life->children.first() != nullptr;
}

/// Whether the object of an entity that ends is still needed, for its hook or by its children.
bool outlasts_handler(const entity_cell& cell) {
  return cell.keys().setup().worker().has_end_hook || has_children(cell);
}

bool has_waited_past_stop(const key_request& request) {
  if (request.reached != key_request::stage::routed) return false;
  const std::scoped_lock hold(request.cell->lock);
  return request.cell->is_ending();
}

// An object may save other bytes than those from which it was restored.
bool equals_initial_state(const std::string& saved, const std::string* first_state,
                          const std::optional<std::string>& restored) {
  return first_state != nullptr ? saved == *first_state : saved == restored;
}

// The cluster deduplicates for a stored entity.
bool needs_deduplication(const key_request& request) {
  return request.attributes && !request.attributes->idempotency_key.empty() && !request.is_stored &&
         !request.is_start;
}

}  // namespace

/// Brings a response from any thread to the scope of its turn, where the state can be saved.
class turn::posted_reply final : public late_response {
 public:
  explicit posted_reply(turn& owner)
      : owner_(owner.shared_from_this()),
        request_(owner.request),
        open_request_key_(owner.context().open_request_key()) {}
  ~posted_reply() override {
    if (is_delivered_) return;
    std::string text = "the worker dropped the request without a response";
    if (!owner_->saves_)
      text += "; a kept reply ends when its key is erased, throws, or has been idle for idle_time";
    post(error{errc::unavailable, std::move(text)});
  }
  posted_reply(const posted_reply&) = delete;
  posted_reply& operator=(const posted_reply&) = delete;

  void deliver(any_result outcome) override {
    if (!is_delivered_.exchange(true)) post(std::move(outcome));
  }

 private:
  void post(any_result&& outcome) const {
    owner_->scope->post(open_request_key_,
                        [owner = owner_, job = request_, kept = std::move(outcome)] mutable {
                          owner->finish(request_of(*job), std::move(kept));
                        });
  }

  const std::shared_ptr<turn> owner_;
  const std::shared_ptr<const keyed_request> request_;  // Whoever has the `reply` may read it.
  const std::uint64_t open_request_key_;
  std::atomic<bool> is_delivered_ = false;
};

std::optional<any_result> turn::begin(std::shared_ptr<key_request>&& taken) {
  if (has_waited_past_stop(*taken))
    return caused_by(failure_cause::ended_actor, {errc::unavailable, "the actor has ended"});
  if (auto first = key_request::progress::not_begun;
      saves_ ? !taken->took_key
             : !taken->handler.compare_exchange_strong(first, key_request::progress::begun))
    return error{errc::unavailable, "the request has begun or ended before"};
  job_ = taken.get();
  request = std::move(taken);
  cell_ = job_->cell.get();
  key = &cell_->name;
  is_open = has_reader_ = true;
  try {
    const output_scope holding(output());
    return run();
  } catch (...) {
    end(false);
    throw;
  }
}

void turn::begin_unrecorded(entity_cell& cell, const void* content, bool has_reader) {
  auto& object = *static_cast<any_keyed_worker*>(cell.worker.get());
  cell_ = &cell;
  key = &cell.name;
  is_open = true;
  has_reader_ = has_reader;
  if (make_request == nullptr) make_request = object.maker_of_requests();
  std::ignore = object.run(content, *this);
  suspend();
}

void turn::adopt(std::shared_ptr<key_request> record) {
  job_ = record.get();
  request = std::move(record);
  object_ = std::static_pointer_cast<any_keyed_worker>(std::exchange(job_->state.worker, {}));
  if (frame) note_suspension();
}

std::optional<any_result> turn::run() {
  const key_request& job = *job_;
  job.depends_on_key.store(false, std::memory_order_relaxed);
  if (saves_) {
    output_.gate = job.gate;
    output_.version = job.uncommitted_version;
    output_.has_waited = &job.has_waited;
    output_.may_wait = job.cell->keys().setup().options.service.blocking;
  }
  // A retry must not create the entity that its first request has erased.
  if (needs_deduplication(job) && !job.state.worker && !job.state.bytes && !job.cell->is_spawned) {
    if (std::optional<any_result> first = look_up_request()) {
      is_erased = true;
      return end_at_once(*std::move(first), true);
    }
  }
  const bool is_new = take_object();
  make_request = object_->maker_of_requests();
  const bool starts = setup_->worker.has_start_hook && (is_new || (job.is_start && !saves_));
  if (saves_) {
    only_reads_ = !starts && (job.is_start || object_->only_reads(job.request.get()));
    prepare_saved_state();
  } else if (!job.state.timers.empty()) {
    timers.swap(job.state.timers);
  }
  return starts ? run_start_hook() : run_handler();
}

// With `save`, the first attempt takes the object: one that has crashed may have changed it. An object of another version
// is replaced by one that is restored from its state.
bool turn::take_object() {
  const key_request& job = *job_;
  if ((!saves_ || !job.is_worker_taken.exchange(true)) && job.state.worker) {
    object_ = std::static_pointer_cast<any_keyed_worker>(std::exchange(job.state.worker, {}));
    if (!saves_ || owner().origin == setup_->origin) return false;
    const output_scope outside(nullptr);
    object_.reset();
  }
  std::shared_ptr<any_keyed_worker> fresh = setup_->make(*key);
  if (!saves_) {
    object_ = std::move(fresh);
    return true;
  }
  if (job.state.bytes) fresh->restore(*job.state.bytes);
  auto* const address = fresh.get();
  object_ = {address, worker_owner{std::move(fresh), setup_->origin}};
  return true;
}

void turn::prepare_saved_state() {
  const key_request& job = *job_;
  if (!job.state.timers.empty()) timers = job.state.timers;
  // A timer may set itself again, whatever the options of this release are.
  const auto for_timer = static_cast<std::uint32_t>(job.is_timer ? timers.size() + 1 : 0);
  max_timers = std::max(setup_->max_timers, for_timer);
  if (!only_reads_) note_first_state(owner(), job.state.bytes);
}

// The children of an earlier object end, since the hook will spawn its own. Without `save`, the hook outlasts the request.
[[gnu::noinline]] std::optional<any_result> turn::run_start_hook() {
  const key_request& job = *job_;
  entity_cell& cell = *job.cell;
  start_ = job.is_start && !saves_ ? *static_cast<const actor_start*>(job.request.get())
                                   : actor_start{.reason = job.next_start};
  if (saves_) {
    cell_lock hold(cell.lock);
    const std::vector<std::shared_ptr<entity_cell>> children = key_supervisor::children_of(cell);
    hold.unlock();
    const output_scope outside(nullptr);
    key_supervisor::stop_children(cell, children);
  } else {
    context().reuse_for({context().id(), context().trace()},
                        std::max(job.deadline, scope->now() + cell.send_time()), nullptr,
                        context().origin());
  }
  response = nullptr;
  const outcome reached = object_->start(start_, *this);
  may_release = false;
  const auto on_hook_end = [](void* own, task_frame&) {
    std::ignore = static_cast<turn*>(own)->finish_start_hook();
  };
  if (reached != outcome::suspended || frame->start(context(), {on_hook_end, this}))
    return finish_start_hook();
  note_suspension();
  return std::nullopt;
}

std::optional<any_result> turn::finish_start_hook() {
  const key_request& job = *job_;
  any_result returned = frame ? take_result(*frame, false) : any_result(any_value());
  frame.reset();
  if (!returned) {
    commits_start_ = true;
    if (!saves_)
      job_->failure = std::make_unique<key_end>(key_end::by(end_reason::failed, returned.error()));
    return end_at_once(std::move(returned), false);
  }
  if (saves_) settle_start();
  if (!saves_ && job.handler == key_request::progress::responded)
    return end_at_once(error{errc::deadline_exceeded, "the start hook took too long"}, true);
  if (!saves_) {
    context().reuse_for({context().id(), context().trace()}, job.deadline, job.attributes,
                        context().origin());
  }
  return run_handler();
}

// A hook that has only made the object of an existing entity needs no commit, so a refusal cannot undo it.
void turn::settle_start() {
  const key_request& job = *job_;
  const bool has_effects = !output_.held.empty() || output_.has_let_out;
  output_.may_wait = job.cell->keys().setup().options.service.blocking;
  commits_start_ = has_changes() || !output_.watch_changes.empty() ||
                   (has_effects && start_.reason == start_reason::created);
  if (commits_start_) return;
  cell_lock hold(job.cell->lock);
  commits_start_ = job.cell->holder != job_;  // The request will fail.
  hold.unlock();
  if (commits_start_) return;
  output_.release();
  job.has_waited = false;
  only_reads_ = job.is_start || object_->only_reads(job.request.get());
}

std::optional<any_result> turn::run_handler() {
  const key_request& job = *job_;
  if (job.is_start) return end_at_once(job.request, true);
  if (needs_deduplication(job) && !identity_) [[unlikely]] {
    if (std::optional<any_result> first = look_up_request())
      return end_at_once(*std::move(first), true);
  }
  may_release = saves_ && job.release;
  any_value value;
  response = &value;
  const outcome reached = object_->run(job.request.get(), *this);
  if (reached == outcome::failed) return end_at_once(std::exchange(failure, {}), true);
  if (reached == outcome::succeeded) return end_at_once(std::move(value), true);
  suspend();
  return std::nullopt;
}

// Once a coroutine has opened the turn, its response goes to `respond`.
std::optional<any_result> turn::end_at_once(any_result&& returned, bool keeps_state) {
  if (saves_) {
    returned = conclude(std::move(returned));
  } else {
    if (!sends.empty()) returned = check_no_outbox(sends);
    if (identity_) remember(*job_, returned);
  }
  if (!is_opened_) {
    close(keeps_state);
    return std::move(returned);
  }
  const std::shared_ptr<turn> alive = keep_alive();
  end(keeps_state);
  respond(std::move(returned));
  return std::nullopt;
}

// Without `save` the handler changes the state at once, so the request counts from now on.
[[gnu::noinline]] std::optional<any_result> turn::look_up_request() {
  const key_request& job = *job_;
  local_keys& keys = cell_->keys();
  const key_setup& setup = keys.setup();
  identity_ = std::make_unique<remembered_request>(
      remembered_request::of(*job.attributes, job.request, setup.codecs.request, scope->now()));
  std::optional<any_result> first =
      keys.remembered(*job.attributes)
          .find(*key, *identity_, job.attributes->accepts_changed_request, setup.codecs.response);
  if (first) {
    identity_.reset();
  } else if (!saves_) {
    keys.remembered(*job.attributes).add(*key, *identity_);
  }
  return first;
}

std::optional<remembered_request> turn::take_identity(const any_result& returned) {
  const std::unique_ptr<remembered_request> identity = std::move(identity_);
  if (!identity || !returned) return std::nullopt;
  const key_setup& setup = cell_->keys().setup();
  identity->set_response(*returned, setup.codecs.response);
  return *std::move(identity);
}

// A refusal may be repeated.
[[gnu::noinline]] void turn::remember(const key_request& job, const any_result& returned) {
  remembered_requests& all = job.cell->keys().remembered(*job.attributes);
  if (!returned) return all.forget(job.cell->name, *std::exchange(identity_, {}));
  identity_->set_response(*returned, job.cell->keys().setup().codecs.response);
  all.add(job.cell->name, *std::exchange(identity_, {}));
}

void turn::open() {
  may_release |= !saves_;
  output_.may_wait = is_opened_ = true;
  on_suspension();
}

std::shared_ptr<late_response> turn::open_reply() {
  make_record();
  open();
  return make_transient<posted_reply>(*this);
}

// A coroutine always ends by itself. A handler that keeps its `reply` may not.
void turn::suspend() {
  const auto on_task_end = [](void* own, task_frame&) { static_cast<turn*>(own)->finish_task(); };
  if (frame &&
      (job_ == nullptr ? frame->start_within(context(), *call_of_thread, {on_task_end, this})
                       : frame->start(context(), {on_task_end, this})))
    return finish_task();
  note_suspension();
  awaits_reply_ = !frame;
  if (!saves_ && frame) return;
  if (!saves_ && is_released) return stash();
  end_at_deadline();
}

void turn::note_suspension() {
  if (job_ == nullptr || std::exchange(has_suspended_, true)) return;
  entity_cell& cell = *job_->cell;
  const output_scope outside(nullptr);  // Other messages may get their permits.
  cell.keys().permits().suspend(*job_);
  if (cell.is_spawned) key_supervisor::note_suspension(cell, shared_from_this());
}

[[gnu::noinline]] void turn::end_at_deadline() {
  const auto expire = [this](call_context&) {
    is_over = true;
    if (!frame) end(true);
  };
  expiry_ = scope->start_timer({.due = context().deadline(), .call = expire});
}

[[gnu::hot, gnu::noinline, gnu::flatten]] void turn::finish_task() {
  any_result returned = take_result(*frame, has_reader_);
  frame.reset();
  if (job_ != nullptr || !finish_unrecorded(returned)) finish_with_record(std::move(returned));
}

[[gnu::noinline]] void turn::finish_with_record(any_result&& returned) {
  const std::shared_ptr<turn> alive = keep_alive();
  make_record();
  if (returned && !has_reader_) returned = job_->request;
  finish(*job_, std::move(returned));
}

// An entity without `save` that was released has ended its turn, and may still respond.
void turn::finish(const key_request& job, any_result&& returned) {
  if (saves_) {
    if (!is_open) return;
    respond(conclude(std::move(returned)));
    return end(false);
  }
  if (!returned && job.is_released && job.is_send()) job.cell->losses()->count(returned.error());
  if (identity_) remember(job, returned);
  end(true);
  respond(sends.empty() ? std::move(returned) : check_no_outbox(sends));
}

void turn::release() {
  if (!is_open) return;
  if (saves_) {
    if (!job_->is_released.exchange(true)) job_->release();
  } else if (awaits_reply_) {
    scope->post(context().open_request_key(), [own = shared_from_this()] { own->stash(); });
  }
}

// Nobody waits for the reply to a send, so a stash of them holds neither slots nor the stop of the node.
// It ends as cancelled, which counts against nobody, because interceptors may read the value of a success.
[[gnu::noinline]] void turn::stash() {
  if (!is_open) return;
  key_request& job = *job_;
  job.is_released = true;
  if (job.is_send()) respond(error{errc::cancelled, "the key keeps the send for later"});
  if (job.is_call()) job.cell->keys().requests().defer(job);
  const any_value content = job.request;
  end(true);
  if (const auto* const remote = envelope_of<remote_request>(content)) remote->on_release();
}

void turn::post_abort(std::shared_ptr<turn> stopped) {
  worker_scope& its_scope = *stopped->scope;
  its_scope.post(0, [own = std::move(stopped)] {
    if (!own->is_open) return;
    error reason = caused_by(failure_cause::ended_actor,
                             {errc::unavailable, "the actor has ended during its handler"});
    if (own->identity_) own->remember(*own->job_, reason);
    own->respond(std::move(reason));
    own->end(true);
  });
}

void turn::end(bool keeps_state) {
  if (!is_open) return;
  make_record();
  is_open = false;
  const std::shared_ptr<turn> alive = keep_alive();
  is_over = true;
  frame.reset();
  if (expiry_ != 0) scope->cancel_timer(std::exchange(expiry_, 0));
  close(keeps_state);
}

void turn::close(bool keeps_state) {
  is_open = false;
  const output_scope outside(nullptr);
  if (saves_) {
    output_.clear();
  } else {
    give_back(keeps_state);
  }
  object_.reset();
  if (!timers.empty()) timers.clear();
  on_end();
}

// Another thread may have the object when this returns.
void turn::give_back(bool keeps_state) {
  key_request& job = *job_;
  local_keys& keys = job.cell->keys();
  if (!keeps_state && !job.failure)
    job.failure = std::make_unique<key_end>(keys.supervisor().failure_of_handler());
  if (identity_ && !keeps_state) remember(job, error{errc::crashed, {}});
  job.state.is_erased = keeps_state && is_erased;
  if (keeps_state && !is_erased) {
    job.state.worker = std::move(object_);
    if (!timers.empty()) job.state.timers.swap(timers);
  } else if (object_ && outlasts_handler(*job.cell)) {
    job.state.worker = std::move(object_);
  }
  object_.reset();
  keys.requests().end_handler(job);
}

any_result turn::conclude(any_result&& returned) {
  const key_request& job = *job_;
  if (!returned) {
    keep_after_refusal();
    return std::move(returned);
  }
  if (job.is_released && !is_released)
    return error{errc::unavailable, "an earlier attempt at the request has released its key"};
  if (job.is_released && !sends.empty())
    return error{errc::bad_input, "a request that has released its key cannot use its outbox"};
  if (job.is_released && commits_start_) {
    return error{errc::bad_input,
                 "the start hook has changed or created its entity, which a request that calls "
                 "release() cannot store: send a request that does not release first, and let the "
                 "hook change the state only for start_reason::created"};
  }
  if (job.is_released && has_changes()) return change_after_release();
  key_state state = job.is_released ? key_state() : state_after_request();
  state.sends = std::move(sends);
  if (!output_.held.empty() || output_.has_watch) state.output = output_.take();
  return enclose<keyed_response>(
      *returned, make_transient<keyed_response>(
                     keyed_response{*returned, std::move(state), job.request,
                                    job.is_released ? std::nullopt : take_identity(returned)}));
}

bool turn::has_changes() const {
  return is_erased || !sends.empty() || !are_same_timers(timers, job_->state.timers) ||
         (!only_reads_ && !is_unchanged(owner(), job_->state.bytes));
}

// A request that changes nothing leaves the bytes as they are if they have fields that this release does not save.
key_state turn::state_after_request() {
  if (is_erased) {
    if (object_) object_->end({}, context());
    return {.bytes = std::string(), .is_erased = true};
  }
  const std::optional<std::string>& before = job_->state.bytes;
  key_state state{.worker = object_, .timers = std::move(timers), .was_only_read = only_reads_};
  state.bytes = only_reads_ && before ? *before : object_->save();
  const std::string& saved = *state.bytes;
  std::unique_ptr<const std::string>& first_state = owner().first_state;
  state.is_unchanged = only_reads_ || equals_initial_state(saved, first_state.get(), before);
  if (!before) {
    state.is_unchanged = state.is_unchanged && !commits_start_ && !output_.has_watch &&
                         !has_children(*job_->cell) &&
                         (saved.empty() || setup_->origin->begins_with(setup_->make, *key, saved));
    if (!state.is_unchanged || !state.timers.empty()) first_state.reset();
  } else if (state.is_unchanged && first_state &&
             !object_->keeps_fields_of(*before, *first_state)) {
    state.bytes = before;
  } else if (!only_reads_) {
    state.is_unchanged = saved == before;
    first_state.reset();
  }
  return state;
}

// The request has its entity for as long as it has no response.
void turn::keep_after_refusal() {
  const key_request& job = *job_;
  const output_scope outside(nullptr);
  if (!job.state.bytes || is_released || commits_start_ ||
      !(only_reads_ || undo_changes(owner(), *job.state.bytes)))
    return;
  entity_cell& cell = *job.cell;
  const std::scoped_lock hold(cell.lock);
  if (cell.holder != &job || cell.worker) return;
  cell.worker = object_;
  cell.extras->next_start = start_reason::restarted;
}

void turn::detach() {
  if (key != nullptr) key = &(own_name_ = *key);
  request.reset();
  job_ = nullptr;
  context_.reset();
}

void turn::reset() noexcept {
  key = nullptr;
  is_over = is_erased = is_released = may_release = false;
  awaits_reply_ = has_suspended_ = commits_start_ = is_opened_ = false;
  if (job_ != nullptr || !sends.empty()) forget_record();
}

[[gnu::noinline]] void turn::forget_record() noexcept {
  request.reset();
  job_ = nullptr;
  sends.clear();
  identity_.reset();
}

}  // namespace troupe::detail
