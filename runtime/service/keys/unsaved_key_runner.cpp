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
  ~unsaved_key_runner() override {
    while (!open_.empty()) discard(open_.begin()->first);
  }
  unsaved_key_runner(const unsaved_key_runner&) = delete;
  unsaved_key_runner& operator=(const unsaved_key_runner&) = delete;

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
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
    worker_timer expiry = {};
  };

  [[gnu::flatten]] std::optional<any_result> run(key_turn& turn, const any_value& content,
                                                 call_context& context,
                                                 const make_late_response& later) {
    if (!turn.state.worker) turn.state.worker = setup_.make(turn.key);
    auto owned = std::make_shared<running_session>(setup_, content, turn, worker_in(turn));
    key_session& session = *owned;
    context.set_key(std::move(owned));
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
    return response;
  }

  std::shared_ptr<late_response> keep(key_turn& turn, const any_value& content,
                                      std::shared_ptr<late_response> response,
                                      const call_context& context) {
    const std::uint64_t id = context.open_request_key();
    const auto session = std::static_pointer_cast<key_session>(context.key());
    session->release = [] {};  // `suspend` sees `is_released`.
    open_.emplace(id, open_handler{content, &turn, session});
    return std::make_shared<posted_response>(
        context, [this, id, session, response = std::move(response)](any_result outcome) {
          end(id, true);
          if (!session->sends.empty()) outcome = check_no_outbox(session->sends);
          response->deliver(std::move(outcome));
        });
  }

  // A coroutine always ends by itself. A worker that keeps its `reply` may not.
  [[gnu::noinline]] void suspend(key_turn& turn, const call_context& context) {
    turn.keys->suspend(turn);
    if (worker_in(turn).has_open_tasks()) return;
    const std::uint64_t id = context.open_request_key();
    open_handler& handler = open_.at(id);
    if (handler.session->is_released) return end(id, true);
    const std::shared_ptr<worker_scope>& scope = context.scope();
    handler.session->release = [this, id, scope] {
      scope->post(id, [this, id] { end(id, true); });
    };
    handler.expiry = {scope,
                      scope->start_timer({.due = context.deadline(),
                                          .call = [this, id](call_context&) { end(id, true); }})};
  }

  void end(std::uint64_t id, bool keeps_state) {
    const auto ended = open_.extract(id);
    if (!ended) return;
    const open_handler& handler = ended.mapped();
    handler.expiry.cancel();
    handler.session->is_over = true;
    handler.turn->is_released = handler.session->is_released;
    leave_key(*handler.turn, keeps_state ? handler.session.get() : nullptr);
  }

  const key_runner_setup setup_;
  std::map<std::uint64_t, open_handler> open_;  // by the keys of their open requests
};

}  // namespace

std::unique_ptr<any_worker> make_unsaved_key_runner(key_runner_setup setup) {
  return std::make_unique<unsaved_key_runner>(std::move(setup));
}

}  // namespace troupe::detail
