#include "runtime/service/keys/unsaved_key_runner.hpp"

#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/running_session.hpp"

namespace troupe::detail {
namespace {

any_keyed_worker& worker_in(const key_turn& turn) {
  return *static_cast<any_keyed_worker*>(turn.state.worker.get());
}

/// Another thread may have the worker when this returns. Without a session, the state is lost.
void leave_key(key_turn& turn, key_session* session) {
  if (session == nullptr || session->is_erased) {
    turn.state.worker.reset();
  } else if (!session->timers.empty()) {
    turn.state.timers.swap(session->timers);
  }
  turn.keys->end_handler(turn);
}

class unsaved_key_runner final : public isolating_worker {
 public:
  explicit unsaved_key_runner(key_runner_setup setup) : setup_(std::move(setup)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
  ~unsaved_key_runner() override {
    while (!open_.empty()) discard(open_.begin()->first);
  }
  unsaved_key_runner(const unsaved_key_runner&) = delete;
  unsaved_key_runner& operator=(const unsaved_key_runner&) = delete;

  [[nodiscard, gnu::hot]] std::optional<any_result> handle(
      const any_value& content, call_context& context, const make_late_response& later) override {
    key_turn& turn = *turn_of(job_in(content));
    if (auto sent = key_turn::phase::sent;
        !turn.reached.compare_exchange_strong(sent, key_turn::phase::running))
      return error{errc::unavailable, "the request has begun or ended before"};
    try {
      return run(turn, content, context, later);
    } catch (...) {
      if (context.key()) context.key()->is_over = true;
      open_.erase(context.open_request_key());
      leave_key(turn, nullptr);
      throw;
    }
  }

  void discard(std::uint64_t open_request_key) override { end(open_request_key, false); }

 private:
  struct open_handler {
    any_value content;  // keeps the turn
    key_turn* turn;
    std::shared_ptr<key_session> session;
    std::shared_ptr<late_response> response;
    worker_timer expiry = {};
  };

  [[gnu::flatten]] std::optional<any_result> run(key_turn& turn, const any_value& content,
                                                 call_context& context,
                                                 const make_late_response& later) {
    if (!turn.state.worker) turn.state.worker = setup_.make(turn.key);
    std::shared_ptr<running_session> owned = session_for(turn, content);
    running_session& session = *owned;
    context.set_key(owned);
    if (!turn.state.timers.empty()) session.timers.swap(turn.state.timers);
    const auto keep_open = [&] { return keep(turn, content, later(), context); };
    std::optional<any_result> response =
        worker_in(turn).handle(turn.request, context, std::cref(keep_open));
    if (!response) {
      suspend(turn, context);
      return response;
    }
    if (!session.sends.empty()) response = check_no_outbox(session.sends);
    leave_key(turn, &session);
    if (owned.use_count() == 2 && !session.is_erased && session.sends.empty()) {
      session.content.reset();
      spare_.swap(owned);
    }
    return response;
  }

  std::shared_ptr<running_session> session_for(const key_turn& turn, const any_value& content) {
    if (!spare_) return std::make_shared<running_session>(setup_, content, turn, worker_in(turn));
    spare_->key.clear();
    spare_->key.append(turn.key);
    return std::exchange(spare_, nullptr);
  }

  std::shared_ptr<late_response> keep(key_turn& turn, const any_value& content,
                                      std::shared_ptr<late_response> response,
                                      const call_context& context) {
    const std::uint64_t id = context.open_request_key();
    const auto session = std::static_pointer_cast<running_session>(context.key());
    session->content = content;  // Only a handler that responds later can await a key.
    session->release = [] {};    // `suspend` sees `is_released`.
    open_.emplace(id, open_handler{content, &turn, session, response});
    return std::make_shared<posted_response>(
        context,
        [this, id, session, &turn, content, response = std::move(response)](any_result outcome) {
          if (!outcome && turn.is_released && turn.message().is_send())
            turn.keys->parts().runners->losses()->count(outcome.error());
          end(id, true);
          if (!session->sends.empty()) outcome = check_no_outbox(session->sends);
          response->deliver(std::move(outcome));
        },
        "; a kept reply ends when its key is erased, throws, or has been idle for idle_time");
  }

  // A coroutine always ends by itself. A worker that keeps its `reply` may not.
  [[gnu::noinline]] void suspend(key_turn& turn, const call_context& context) {
    turn.keys->suspend(turn);
    if (worker_in(turn).has_open_tasks()) return;
    const std::uint64_t id = context.open_request_key();
    open_handler& handler = open_.at(id);
    if (handler.session->is_released) return release(id);
    const std::shared_ptr<worker_scope>& scope = context.scope();
    handler.session->release = [this, id, scope] { scope->post(id, [this, id] { release(id); }); };
    handler.expiry = {scope,
                      scope->start_timer({.due = context.deadline(),
                                          .call = [this, id](call_context&) { end(id, true); }})};
  }

  // Nobody waits for the reply to a send, so a stash of them holds neither slots nor the stop of the node.
  // It ends as cancelled, which counts against nobody, because interceptors may read the value of a success.
  void release(std::uint64_t id) {
    const auto found = open_.find(id);
    if (found == open_.end()) return;
    const open_handler& handler = found->second;
    handler.turn->is_released = true;
    if (handler.turn->message().is_send())
      handler.response->deliver(error{errc::cancelled, "the key keeps the send for later"});
    end(id, true);
  }

  void end(std::uint64_t id, bool keeps_state) {
    const auto ended = open_.extract(id);
    if (!ended) return;
    const open_handler& handler = ended.mapped();
    handler.expiry.cancel();
    handler.session->is_over = true;
    leave_key(*handler.turn, keeps_state ? handler.session.get() : nullptr);
  }

  const key_runner_setup setup_;
  std::shared_ptr<running_session> spare_;  // Its handler has left it as new, and kept no context.
  std::map<std::uint64_t, open_handler> open_;  // by the keys of their open requests
};

}  // namespace

std::unique_ptr<any_worker> make_unsaved_key_runner(key_runner_setup setup) {
  return std::make_unique<unsaved_key_runner>(std::move(setup));
}

}  // namespace troupe::detail
