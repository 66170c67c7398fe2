#include "runtime/service/keys/key_runner.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/running_session.hpp"
#include "runtime/service/worker/handler_runner.hpp"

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
  key_state after{.bytes = worker->save(), .worker = worker};
  after.is_unchanged = *after.bytes == (first_state    ? *first_state
                                        : before.bytes ? *before.bytes
                                                       : std::string_view());
  if (!after.is_unchanged) first_state.reset();
  if (first_state) after.bytes = before.bytes;
  return after;
}

// A new key saves once, since it exists only with its bytes.
key_state state_after_read(const std::shared_ptr<any_keyed_worker>& worker,
                           const key_state& before) {
  return {.bytes = before.bytes ? before.bytes : worker->save(),
          .worker = worker,
          .is_unchanged = true,
          .was_only_read = true};
}

/// Brings a response from any thread to a function on the runner, where the state can be saved.
template <class Receive>
class posted_response final : public late_response {
 public:
  /// `drop_hint` ends the text of the error that `receive` gets if this is destroyed without a response.
  posted_response(const call_context& context, const running_session& session, Receive receive,
                  const char* drop_hint)
      : scope_(context.scope()),
        key_(context.open_request_key()),
        session_(session),
        receive_(std::move(receive)),
        drop_hint_(drop_hint) {}
  ~posted_response() override {
    if (delivered_) return;
    post(error{errc::unavailable,
               std::string("the worker dropped the request without a response") + drop_hint_});
  }
  posted_response(const posted_response&) = delete;
  posted_response& operator=(const posted_response&) = delete;

  // A coroutine responds on its runner, as the last thing that it does.
  void deliver(any_result response) override {
    if (delivered_.exchange(true)) return;
    const bool is_over = task_scope::of_thread == scope_.get() && session_.is_suspended_coroutine;
    is_over ? receive_(std::move(response)) : post(std::move(response));
  }

 private:
  void post(any_result&& response) {
    scope_->post(key_, std::bind_front(std::move(receive_), std::move(response)));
  }

  const std::shared_ptr<worker_scope> scope_;
  const std::uint64_t key_;
  const running_session& session_;  // `receive_` keeps it.
  Receive receive_;
  const char* const drop_hint_;
  std::atomic<bool> delivered_ = false;
};

template <class Receive>
std::shared_ptr<late_response> make_posted_response(const call_context& context,
                                                    const running_session& session, Receive receive,
                                                    const char* drop_hint = "") {
  return std::make_shared<posted_response<Receive>>(context, session, std::move(receive),
                                                    drop_hint);
}

/// Whether the object of a key that ends is still needed, for its hook or by its children.
bool outlasts_handler(const key_cell& cell) {
  const std::lock_guard hold(cell.lock);
  return cell.keys().setup().worker().has_end_hook ||
         (cell.life && cell.life->children.first() != nullptr);
}

bool has_waited_past_stop(const key_request& request) {
  if (request.reached != key_request::stage::routed) return false;
  const std::lock_guard hold(request.cell->lock);
  return request.cell->is_ending();
}

class key_runner final : public isolating_worker {
 public:
  explicit key_runner(key_runner_setup setup) : setup_(std::move(setup)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
  ~key_runner() override {
    while (!open_.empty()) discard(open_.begin()->first);
  }
  key_runner(const key_runner&) = delete;
  key_runner& operator=(const key_runner&) = delete;

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    key_request& request = request_of(job_in(content));
    attempt current{content};
    if (has_waited_past_stop(request))
      return caused_by(failure_cause::ended_actor, {errc::unavailable, "the actor has ended"});
    if (!setup_.saves) {
      current.unsaved = &request;
      if (auto first = key_request::progress::not_begun;
          !current.unsaved->handler.compare_exchange_strong(first, key_request::progress::begun))
        return error{errc::unavailable, "the request has begun or ended before"};
    }
    try {
      if (request.unconfirmed) [[unlikely]]
        return run_behind_gate(current, *request.unconfirmed, context, later);
      return run(current, context, later, nullptr);
    } catch (...) {
      if (current.session) current.session->is_over = true;
      if (current.unsaved == nullptr) throw;
      open_.erase(context.open_request_key());
      give_back(current, false);
      throw;
    }
  }

  void discard(std::uint64_t open_request_key) override { end(open_request_key, false); }

  void abort(std::uint64_t open_request_key) override {
    const auto found = open_.find(open_request_key);
    if (found == open_.end()) return;
    found->second.response->deliver(caused_by(
        failure_cause::ended_actor, {errc::unavailable, "the actor has ended during its handler"}));
    found->second.worker->drop_tasks();
    end(open_request_key, true);
  }

 private:
  struct attempt {
    any_value content;
    key_request* unsaved = nullptr;  // the request in `content`, if its key has no `save`
    std::shared_ptr<any_keyed_worker> worker = {};
    std::shared_ptr<running_session> session = {};
    bool only_reads = false;
    bool has_begun_key = false;                  // Its start hook has run.
    std::shared_ptr<call_context> context = {};  // for the end hook of a key with `save`
    std::shared_ptr<late_response> response = {};
    worker_timer expiry = {};
  };

  [[gnu::noinline]] std::optional<any_result> run_behind_gate(attempt& current,
                                                              unconfirmed_state seen,
                                                              call_context& context,
                                                              const make_late_response& later) {
    const unconfirmed_scope gated(&seen);
    std::optional<any_result> response = run(current, context, later, &seen);
    if (open_.contains(context.open_request_key())) unconfirmed[context.open_request_key()] = seen;
    return response;
  }

  std::optional<any_result> run(attempt& current, call_context& context,
                                const make_late_response& later, unconfirmed_state* seen) {
    const keyed_request& job = job_in(current.content);
    job.depends_on_key.store(false, std::memory_order_relaxed);
    const bool is_new = !job.state.bytes && (setup_.saves || !job.state.worker);
    current.worker = worker_for(job);
    current.session = session_for(current);
    if (seen != nullptr) seen->session = current.session;
    current.has_begun_key = is_new && setup_.worker.has_start_hook;
    if (setup_.saves) note_first_state(current);
    context.set_key(current.session);
    if (setup_.saves && setup_.worker.has_end_hook)
      current.context = std::make_shared<call_context>(context);
    if (current.has_begun_key) current.worker->start({}, context);
    const auto keep_open = [&] { return keep(current, later(), context); };
    std::optional<any_result> response =
        current.worker->handle(job.request, context, std::cref(keep_open));
    if (!response) {
      suspend(current, context);
    } else if (setup_.saves) {
      return conclude(current, *std::move(response));
    } else {
      if (!current.session->sends.empty()) response = check_no_outbox(current.session->sends);
      give_back(current, true);
    }
    return response;
  }

  [[nodiscard]] std::shared_ptr<any_keyed_worker> worker_for(const keyed_request& job) const {
    if (!job.is_worker_taken.exchange(true) && job.state.worker) {
      auto live = std::static_pointer_cast<any_keyed_worker>(std::exchange(job.state.worker, {}));
      if (!setup_.saves || std::get_deleter<worker_owner>(live)->origin == setup_.origin)
        return live;
    }
    std::shared_ptr<any_keyed_worker> fresh = setup_.make(job.key);
    if (!setup_.saves) return fresh;
    if (job.state.bytes) fresh->restore(*job.state.bytes);
    auto* const address = fresh.get();
    return {address, worker_owner{std::move(fresh), setup_.origin}};
  }

  static void note_first_state(attempt& current) {
    const keyed_request& job = job_in(current.content);
    current.only_reads = !current.has_begun_key && current.worker->only_reads(job.request);
    worker_owner& owner = *std::get_deleter<worker_owner>(current.worker);
    if (!current.only_reads && !std::exchange(owner.has_saved, true))
      owner.first_state = first_state_of(*current.worker, job.state);
  }

  [[nodiscard]] std::shared_ptr<running_session> session_for(const attempt& current) const {
    const keyed_request& job = job_in(current.content);
    auto session = std::make_shared<running_session>(setup_, *current.worker);
    session->request = std::shared_ptr<const keyed_request>(current.content, &job);
    session->key.append(job.key);
    if (!setup_.saves) {
      if (!job.state.timers.empty()) session->timers.swap(job.state.timers);
      return session;
    }
    if (!job.state.timers.empty()) session->timers = job.state.timers;
    // A timer may set itself again, whatever the options of this release are.
    if (job.is_timer)
      session->max_timers =
          std::max(setup_.max_timers, static_cast<std::uint32_t>(job.state.timers.size() + 1));
    if (!job.release) return session;
    // The session calls it, so that is alive.
    session->release = [own = session.get()] {
      const std::shared_ptr<const keyed_request> request = own->request.lock();
      if (request && !request->is_released.exchange(true)) request->release();
    };
    return session;
  }

  std::shared_ptr<late_response> keep(const attempt& current,
                                      std::shared_ptr<late_response> response,
                                      const call_context& context) {
    const std::uint64_t id = context.open_request_key();
    open_.emplace(id, current).first->second.response = response;
    if (current.unsaved == nullptr) {
      return make_posted_response(
          context, *current.session, [this, id, session = current.session](any_result outcome) {
            const auto found = open_.find(id);
            if (found == open_.end()) return;
            found->second.response->deliver(conclude(found->second, std::move(outcome)));
            discard(id);
          });
    }
    current.session->release = [] {};  // `suspend` sees `is_released`.
    // A key that was released has ended its attempt, and may still respond.
    return make_posted_response(
        context, *current.session,
        [this, id, session = current.session, &request = *current.unsaved,
         content = current.content, response = std::move(response)](any_result outcome) {
          if (!outcome && request.is_released && request.is_send())
            request.cell->losses()->count(outcome.error());
          end(id, true);
          if (!session->sends.empty()) outcome = check_no_outbox(session->sends);
          response->deliver(std::move(outcome));
        },
        "; a kept reply ends when its key is erased, throws, or has been idle for idle_time");
  }

  // A coroutine always ends by itself. A worker that keeps its `reply` may not.
  [[gnu::noinline]] void suspend(attempt& current, const call_context& context) {
    const std::uint64_t id = context.open_request_key();
    const std::shared_ptr<worker_scope>& scope = context.scope();
    key_request& request = request_of(job_in(current.content));
    key_cell& cell = *request.cell;
    cell.keys().permits().suspend(request);
    if (cell.is_spawned) key_supervisor::note_suspension(cell, {scope, this, id});
    const bool is_coroutine = std::exchange(current.worker, {})->has_open_tasks();
    if (!setup_.saves) {
      current.session->is_suspended_coroutine = is_coroutine;
      if (is_coroutine) return;
      if (current.session->is_released) return release(id);
      current.session->release = [this, id, scope] {
        scope->post(id, [this, id] { release(id); });
      };
    }
    const auto expire = [this, id](call_context&) {
      open_.at(id).session->is_over = true;
      if (!open_.at(id).worker->has_open_tasks()) end(id, true);
    };
    open_.at(id).expiry = {scope, scope->start_timer({.due = context.deadline(), .call = expire})};
  }

  // Nobody waits for the reply to a send, so a stash of them holds neither slots nor the stop of the node.
  // It ends as cancelled, which counts against nobody, because interceptors may read the value of a success.
  void release(std::uint64_t id) {
    const auto found = open_.find(id);
    if (found == open_.end()) return;
    key_request& request = *found->second.unsaved;
    request.is_released = true;
    if (request.is_send())
      found->second.response->deliver(error{errc::cancelled, "the key keeps the send for later"});
    if (request.is_call()) request.cell->keys().requests().defer(request);
    const any_value content = request.request;
    end(id, true);
    if (const auto* const remote = envelope_of<remote_request>(content)) remote->on_release();
  }

  void end(std::uint64_t id, bool keeps_state) {
    const auto node = open_.extract(id);
    if (!node) return;
    if (!unconfirmed.empty()) unconfirmed.erase(id);
    attempt& ended = node.mapped();
    ended.expiry.cancel();
    ended.session->is_over = true;
    if (ended.unsaved != nullptr) give_back(ended, keeps_state);
  }

  // For a key without `save`. Another thread may have its worker when this returns.
  static void give_back(attempt& ended, bool keeps_state) {
    key_state& state = ended.unsaved->state;
    if (!keeps_state) {
      ended.unsaved->failure =
          std::make_unique<key_end>(ended.unsaved->cell->keys().supervisor().failure_of_handler());
    }
    state.is_erased = keeps_state && ended.session->is_erased;
    if (keeps_state && !state.is_erased) {
      state.worker = std::move(ended.worker);
      if (!ended.session->timers.empty()) state.timers.swap(ended.session->timers);
    } else if (ended.worker && outlasts_handler(*ended.unsaved->cell)) {
      ended.worker->drop_tasks();
      state.worker = std::move(ended.worker);
    }
    ended.worker.reset();
    ended.unsaved->cell->keys().requests().end_handler(*ended.unsaved);
  }

  [[nodiscard]] any_result conclude(const attempt& ended, any_result response) {
    if (!response) return response;
    const keyed_request& job = job_in(ended.content);
    if (job.is_released && !ended.session->is_released)
      return error{errc::unavailable, "an earlier attempt at the request has released its key"};
    key_state state;
    if (ended.session->is_erased) {
      if (ended.context && !job.is_released) ended.worker->end({}, *ended.context);
      state = {.bytes = std::string(), .is_erased = true};
    } else if (!job.is_released) {
      state = (ended.only_reads ? state_after_read : state_after)(ended.worker, job.state);
      if (state.was_only_read && !job.state.bytes)
        state.is_unchanged = is_usual_beginning(job.key, state.bytes.value_or(""));
      state.is_unchanged &= !ended.has_begun_key;
      state.timers = std::move(ended.session->timers);
    }
    if (job.is_released && !ended.session->sends.empty())
      return error{errc::bad_input, "a request that has released its key cannot use its outbox"};
    state.sends = std::move(ended.session->sends);
    return enclose(*response, std::make_shared<const keyed_response>(
                                  keyed_response{*response, std::move(state), job.request}));
  }

  // For `const` handlers. An id or a time from a constructor cannot be made again, so it must be stored.
  [[nodiscard]] bool is_usual_beginning(const std::string& key, const std::string& bytes) {
    if (!first_new_key_) first_new_key_.emplace(key, bytes);
    return bytes.empty() || (key != first_new_key_->first && bytes == first_new_key_->second);
  }

  const key_runner_setup setup_;
  std::optional<std::pair<std::string, std::string>>
      first_new_key_;                      // that was only read, and its state
  std::map<std::uint64_t, attempt> open_;  // by the keys of their open requests
};

}  // namespace

error check_keyed_response(const keyed_response* response, const void* request) {
  if (response != nullptr && response->request.get() == request) return {};
  return {errc::crashed, "an interceptor cannot respond for a keyed service"};
}

std::shared_ptr<const keyed_request> request_of_session(const key_lifetime* session) {
  return session == nullptr ? nullptr
                            : static_cast<const running_session*>(session)->request.lock();
}

std::unique_ptr<any_worker> make_key_runner(key_runner_setup setup) {
  return std::make_unique<key_runner>(std::move(setup));
}

}  // namespace troupe::detail
