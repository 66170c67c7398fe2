#pragma once

#include "runtime/service/keys/lane_turn.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {

/// Runs a handler that responds at once, without a record of its request. Only a handler that takes a context gets one, and
/// the next message uses that again unless the program has kept it.
///
/// The state of an entity without `save` stays in its cell. That of one with `save` is borrowed for one message, so that the
/// entity keeps its bytes if the handler fails, and goes on without the handler if that hangs.
///
/// Only its lane uses it, for an entity that it has claimed.
class in_place_run final : private handler_turn {
 public:
  /// What the context of a message has beyond the message.
  struct request_times {
    time_point deadline;
    const call_origin* origin = nullptr;
  };

  /// Handlers run only while one of these exists. `returned` is null for sends.
  class series {
   public:
    series(in_place_run& owner, const request_times& times, any_value* returned) noexcept
        : in_call_(owner.call_) {
      owner.times_ = &times;
      owner.response = returned;
    }

   private:
    const call_scope in_call_;
  };

  in_place_run(local_keys& keys, turn_pool& turns, const lane_setup& setup)
      : keys_(keys), turns_(turns), setup_(setup), call_{{}, setup.scope->traces.get()} {}
  ~in_place_run() override;
  in_place_run(const in_place_run&) = delete;
  in_place_run& operator=(const in_place_run&) = delete;

  /// For an entity without `save`, and without its lock. `returned` is null for a send. After `failed`, `take_failure`
  /// must follow.
  [[nodiscard]] outcome run(entity_cell& cell, key_message& message, const request_times& times,
                            any_value* returned);
  /// The same within a `series`, for one content of the message. Unless `span` is 0, the handler runs below that.
  [[nodiscard]] outcome run(const residence& home, const key_message& message, const void* content,
                            std::uint64_t span);
  /// The same for a call. A small response is kept in that.
  [[nodiscard]] outcome run_call(const residence& home, quick_call& call);
  [[nodiscard]] entity_cell& running_cell() const noexcept { return *cell_; }

  /// Needs the lock of an entity with `save`. Its first requests, and those after a failure or a rollout, need a `turn`.
  [[nodiscard]] bool may_borrow(const entity_cell& cell) const;
  /// Like `run`. It is called with the lock, and returns without it. Nothing has taken effect until `give_back`.
  [[nodiscard]] outcome run_borrowed(entity_cell& cell, key_message& message,
                                     const request_times& times, time_point now,
                                     any_value* returned);
  /// May follow a success of that.
  [[nodiscard]] outcome check_response(const remote_request& remote, const any_value& returned);
  /// Returns whether the entity is still running. A success that has lost it becomes a failure.
  [[nodiscard]] bool give_back(outcome& reached);
  [[nodiscard]] bool has_released_key() const noexcept {
    return has_context_ && session_->is_released;
  }
  /// The program may keep a session. It counts only while its handler runs.
  void release_key(const key_session& session);

  /// The caller of `run_borrowed` may use the cell until it drops this.
  [[nodiscard]] std::shared_ptr<service_client> take_cell() noexcept {
    return std::move(borrowed_);
  }

  [[nodiscard]] caf::error take_failure() { return std::exchange(failure_, {}); }
  /// Logs the current exception, and returns the error by which the router knows that it has ended only its request.
  [[nodiscard]] caf::error report_crash(request_id request);

 private:
  [[nodiscard]] call_context& context() override;
  void open() override;
  [[nodiscard]] std::shared_ptr<late_response> open_reply() override;
  void begin(entity_cell& cell, const key_message& message) noexcept;
  template <class Code>
  [[nodiscard]] outcome run_code(const Code& code);
  [[nodiscard]] any_keyed_worker& make_worker();
  [[nodiscard]] outcome end_unusually(outcome reached);
  [[nodiscard]] outcome end_with_exception();
  [[nodiscard]] outcome end_session(entity_cell& cell, outcome reached);
  void apply_session(entity_cell& cell);
  void renew_session();
  [[nodiscard]] outcome check_session();
  [[nodiscard]] outcome refuse();
  [[nodiscard]] outcome check_in_cluster();
  [[nodiscard]] outcome fail();
  [[nodiscard]] outcome crash();
  void end_key(entity_cell& cell, const key_end& reason) const;
  /// Needs the lock. Returns false if the entity has gone on without this lane.
  [[nodiscard]] bool end_borrow(entity_cell& cell) const;
  [[nodiscard]] bool store(entity_cell& cell, outcome& reached);

  local_keys& keys_;
  turn_pool& turns_;
  const lane_setup& setup_;
  const bool saves_ = keys_.setup().saves();
  running_call call_;
  lane_turn* session_ = nullptr;  // It stays running, and is never open.
  caf::error failure_;
  log_limit crash_lines_;
  std::shared_ptr<service_client>
      borrowed_;  // the cell, which may end while its worker is borrowed
  // Of the running handler.
  turn_output output_;
  key_state changed_;
  key_state at_release_;
  entity_cell* cell_ = nullptr;
  const key_message* message_ = nullptr;
  const request_times* times_ = nullptr;
  std::shared_ptr<void> borrowed_object_;
  bool has_saved_timers_ = false;
  bool has_context_ = false;
};

}  // namespace troupe::detail
