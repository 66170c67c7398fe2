#include "runtime/service/keys/turn.hpp"

#include <algorithm>
#include <atomic>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "messages/failure_rules.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

std::unique_ptr<const std::string> first_state_of(any_keyed_worker& worker,
                                                  const key_state& key) try {
  if (!key.bytes) return nullptr;
  std::string saved = worker.save();
  if (saved == key.bytes || worker.keeps_fields_of(*key.bytes, saved)) return nullptr;
  return std::make_unique<const std::string>(std::move(saved));
} catch (const std::exception&) {
  return nullptr;  // It may need its first request. If it cannot save then either, that request fails.
}

// A request that changes nothing leaves the bytes as they are if they have fields that this release does not save.
key_state state_after(const std::shared_ptr<any_keyed_worker>& worker, const key_state& before) {
  auto& first_state = std::get_deleter<worker_owner>(worker)->first_state;
  std::string saved = worker->save();
  const std::string_view unchanged = before.bytes ? *before.bytes : std::string_view();
  const bool is_unchanged = saved == (first_state ? *first_state : unchanged);
  if (!is_unchanged) first_state.reset();
  return {.bytes = first_state ? before.bytes : std::move(saved),
          .worker = worker,
          .is_unchanged = is_unchanged};
}

// A new entity saves once, since it exists only with its bytes.
key_state state_after_read(const std::shared_ptr<any_keyed_worker>& worker,
                           const key_state& before) {
  return {.bytes = before.bytes ? before.bytes : worker->save(),
          .worker = worker,
          .is_unchanged = true,
          .was_only_read = true};
}

/// Whether the object of an entity that ends is still needed, for its hook or by its children.
bool outlasts_handler(const key_cell& cell) {
  const std::scoped_lock hold(cell.lock);
  return cell.keys().setup().worker().has_end_hook ||
         (cell.life && cell.life->children.first() != nullptr);
}

bool has_waited_past_stop(const key_request& request) {
  if (request.reached != key_request::stage::routed) return false;
  const std::scoped_lock hold(request.cell->lock);
  return request.cell->is_ending();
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
      !saves_ && !taken->handler.compare_exchange_strong(first, key_request::progress::begun))
    return error{errc::unavailable, "the request has begun or ended before"};
  job_ = taken.get();
  request = std::move(taken);
  key = &job_->cell->name;
  is_open = true;
  try {
    return job_->unconfirmed ? run_behind_gate() : run();
  } catch (...) {
    end(false);
    throw;
  }
}

[[gnu::noinline]] std::optional<any_result> turn::run_behind_gate() {
  unconfirmed_ = *job_->unconfirmed;
  const unconfirmed_state seen = unconfirmed_;
  const unconfirmed_scope gated(&seen);
  return run();
}

std::optional<any_result> turn::run() {
  const key_request& job = *job_;
  job.depends_on_key.store(false, std::memory_order_relaxed);
  const bool is_new = !job.state.bytes && (saves_ || !job.state.worker);
  object_ = take_object();
  make_request = object_->maker_of_requests();
  has_begun_entity_ = is_new && setup_->worker.has_start_hook;
  if (saves_) {
    prepare_saved_state();
  } else if (!job.state.timers.empty()) {
    timers.swap(job.state.timers);
  }
  if (has_begun_entity_) object_->start({}, context());
  any_value value;
  response = &value;
  const outcome reached = object_->run(job.request.get(), *this);
  if (reached == outcome::suspended) {
    suspend();
    return std::nullopt;
  }
  any_result returned = reached == outcome::failed ? any_result(std::exchange(failure, {}))
                                                   : any_result(std::move(value));
  if (saves_) {
    returned = conclude(std::move(returned));
  } else if (!sends.empty()) {
    returned = check_no_outbox(sends);
  }
  close(true);
  return returned;
}

// With `save`, the first attempt takes the object: one that has crashed may have changed it. An object of another version
// is replaced by one that is restored from its state.
std::shared_ptr<any_keyed_worker> turn::take_object() const {
  const key_request& job = *job_;
  if ((!saves_ || !job.is_worker_taken.exchange(true)) && job.state.worker) {
    auto live = std::static_pointer_cast<any_keyed_worker>(std::exchange(job.state.worker, {}));
    if (!saves_ || std::get_deleter<worker_owner>(live)->origin == setup_->origin) return live;
  }
  std::shared_ptr<any_keyed_worker> fresh = setup_->make(*key);
  if (!saves_) return fresh;
  if (job.state.bytes) fresh->restore(*job.state.bytes);
  auto* const address = fresh.get();
  return {address, worker_owner{std::move(fresh), setup_->origin}};
}

void turn::prepare_saved_state() {
  const key_request& job = *job_;
  if (!job.state.timers.empty()) timers = job.state.timers;
  // A timer may set itself again, whatever the options of this release are.
  const auto for_timer = static_cast<std::uint32_t>(job.is_timer ? timers.size() + 1 : 0);
  max_timers = std::max(setup_->max_timers, for_timer);
  may_release = static_cast<bool>(job.release);
  only_reads_ = !has_begun_entity_ && object_->only_reads(job.request.get());
  worker_owner& owner = *std::get_deleter<worker_owner>(object_);
  if (!only_reads_ && !std::exchange(owner.has_saved, true))
    owner.first_state = first_state_of(*object_, job.state);
}

void turn::open() {
  may_release |= !saves_;
  on_suspension();
}

std::shared_ptr<late_response> turn::open_reply() {
  open();
  return make_transient<posted_reply>(*this);
}

// A coroutine always ends by itself. A handler that keeps its `reply` may not.
void turn::suspend() {
  const auto on_task_end = [](void* own, task_frame&) { static_cast<turn*>(own)->finish_task(); };
  if (frame && frame->start(context(), {on_task_end, this})) return finish_task();
  key_cell& cell = *job_->cell;
  cell.keys().permits().suspend(*job_);
  if (cell.is_spawned) key_supervisor::note_suspension(cell, shared_from_this());
  awaits_reply_ = !frame;
  if (!saves_ && frame) return;
  if (!saves_ && is_released) return stash();
  end_at_deadline();
}

[[gnu::noinline]] void turn::end_at_deadline() {
  const auto expire = [this](call_context&) {
    is_over = true;
    if (!frame) end(true);
  };
  expiry_ = scope->start_timer({.due = context().deadline(), .call = expire});
}

void turn::finish_task() {
  const std::shared_ptr<turn> alive = keep_alive();
  any_result returned = take_result(*frame);
  frame.reset();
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
    own->respond(caused_by(failure_cause::ended_actor,
                           {errc::unavailable, "the actor has ended during its handler"}));
    own->end(true);
  });
}

void turn::end(bool keeps_state) {
  if (!std::exchange(is_open, false)) return;
  const std::shared_ptr<turn> alive = keep_alive();
  is_over = true;
  frame.reset();
  if (expiry_ != 0) scope->cancel_timer(std::exchange(expiry_, 0));
  close(keeps_state);
}

void turn::close(bool keeps_state) {
  is_open = false;
  if (!saves_) give_back(keeps_state);
  object_.reset();
  if (!timers.empty()) timers.clear();
  if (unconfirmed_.gate) unconfirmed_ = {};
  on_end();
}

// Another thread may have the object when this returns.
void turn::give_back(bool keeps_state) {
  key_request& job = *job_;
  local_keys& keys = job.cell->keys();
  if (!keeps_state) job.failure = std::make_unique<key_end>(keys.supervisor().failure_of_handler());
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
  if (!returned) return std::move(returned);
  const key_request& job = *job_;
  if (job.is_released && !is_released)
    return error{errc::unavailable, "an earlier attempt at the request has released its key"};
  key_state state;
  if (is_erased) {
    if (!job.is_released) object_->end({}, context());
    state = {.bytes = std::string(), .is_erased = true};
  } else if (!job.is_released) {
    state = (only_reads_ ? state_after_read : state_after)(object_, job.state);
    if (state.was_only_read && !job.state.bytes)
      state.is_unchanged = setup_->origin->is_usual_beginning(*key, state.bytes.value_or(""));
    state.is_unchanged &= !has_begun_entity_;
    state.timers = std::move(timers);
  }
  if (job.is_released && !sends.empty())
    return error{errc::bad_input, "a request that has released its key cannot use its outbox"};
  state.sends = std::move(sends);
  return enclose<keyed_response>(*returned, make_transient<keyed_response>(keyed_response{
                                                *returned, std::move(state), job.request}));
}

void turn::detach() {
  if (key != nullptr) key = &(own_name_ = *key);
  request.reset();
  context_.reset();
}

void turn::reset() noexcept {
  request.reset();
  key = nullptr;
  is_over = is_erased = is_released = may_release = awaits_reply_ = false;
  sends.clear();
}

}  // namespace troupe::detail
