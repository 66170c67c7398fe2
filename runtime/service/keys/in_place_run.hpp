#pragma once

#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/running_session.hpp"
#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

/// Runs a handler that responds at once, without a record of its request. Only a handler that takes a context gets one, and
/// the next message uses that again unless the program has kept it.
///
/// The state of a key without `save` stays in its cell. That of a key with `save` is borrowed for one send, so that the key
/// keeps its bytes if the handler fails, and goes on without the handler if that hangs.
///
/// Only the thread of one worker uses it, for a key that it has claimed.
class in_place_run final : private immediate_run {
 public:
  using immediate_run::outcome;

  /// Handlers run only while one of these exists. They all count as begun at `now`.
  class series {
   public:
    series(in_place_run& owner, time_point now, time_point deadline, const call_origin& origin)
        : running_(owner.runner_, now, deadline), in_call_(owner.call_) {
      owner.deadline_ = deadline;
      owner.origin_ = &origin;
    }

   private:
    const handler_runner::running_handler running_;
    const call_scope in_call_;
  };

  in_place_run(local_keys& keys, handler_runner& runner)
      : keys_(keys), runner_(runner), call_{{}, runner.shared_scope()->traces.get()} {}

  /// For a key without `save`, and without its lock. `returned` is null for a send. After `failed`, `take_failure` must follow.
  [[nodiscard]] outcome run(key_cell& cell, key_message& message, any_value* returned);

  /// Needs the lock of a key with `save`. Its first requests, and those after a failure or a rollout, need `key_runner`.
  [[nodiscard]] bool may_borrow(const key_cell& cell) const;
  /// Like `run`. It is called with the lock, and returns without it. `keeps_key` tells whether the key is still running.
  [[nodiscard]] outcome run_borrowed(key_cell& cell, key_message& message, time_point now,
                                     bool& keeps_key);

  /// The caller of `run_borrowed` may use the cell until it drops this.
  [[nodiscard]] std::shared_ptr<service_client> take_cell() noexcept {
    return std::move(borrowed_);
  }

  [[nodiscard]] caf::error take_failure() { return std::exchange(failure_, {}); }

 private:
  [[nodiscard]] call_context& context() override;
  [[nodiscard]] outcome handle(any_keyed_worker& worker, key_cell& cell, key_message& message);
  /// Returns false if the start hook must run with a handler that suspends.
  [[nodiscard]] bool make_worker(key_cell& cell, key_message& message);
  void make_context();
  [[nodiscard]] outcome end_session(key_cell& cell, outcome reached);
  void apply_session(key_cell& cell);
  void renew_session();
  [[nodiscard]] outcome fail();
  [[nodiscard]] outcome crash();
  void end_key(key_cell& cell, const key_end& reason) const;
  /// Needs the lock. Returns false if the key has gone on without this lane.
  [[nodiscard]] bool end_borrow(key_cell& cell) const;
  void release_key();
  [[nodiscard]] bool give_back(key_cell& cell, std::shared_ptr<void>& worker,
                               std::optional<std::string>& bytes, outcome& reached);

  local_keys& keys_;
  handler_runner& runner_;
  const bool saves_ = keys_.setup().saves();
  running_call call_;
  std::shared_ptr<running_session> session_;
  std::optional<call_context> context_;
  caf::error failure_;
  std::shared_ptr<service_client>
      borrowed_;  // the cell, which may end while its worker is borrowed
  // Of the running handler.
  key_cell* cell_ = nullptr;
  any_keyed_worker* worker_ = nullptr;
  const key_message* message_ = nullptr;
  const call_origin* origin_ = nullptr;
  time_point deadline_;
  bool has_context_ = false;
};

}  // namespace troupe::detail
