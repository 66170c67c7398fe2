#pragma once

#include <troupe/keyed.hpp>

#include <memory>
#include <optional>
#include <string>

#include "runtime/service/calls/turn_output.hpp"
#include "runtime/service/keys/key_runner.hpp"
#include "runtime/service/keys/running_session.hpp"

namespace troupe::detail {

struct key_request;

/// One attempt at a request that has taken its entity (`key_requests::take_key`), from the start hook to the response. It
/// is *open* for that time, and owns the object and the coroutine.
///
/// With `save`, the response carries the new state and the effects. Without it, a request begins once at most, and changes the state in
/// place. An exception, or the end of the turn during its handler, is then a failure of the entity.
///
/// Its scope runs all its functions, one at a time. Only `post_abort` is for any thread.
class turn : public running_session,
             protected handler_turn,
             public std::enable_shared_from_this<turn> {
 public:
  /// Returns `nullopt` if the response goes to `respond`. An exception has ended the turn. If one comes from a function
  /// that the scope runs later, `end` must follow.
  [[nodiscard]] std::optional<any_result> begin(std::shared_ptr<key_request>&& taken);
  /// Has no effect on a turn that has ended.
  void end(bool keeps_state);
  /// The entity is stopped: its handler ends, and its object stays.
  static void post_abort(std::shared_ptr<turn> stopped);

  [[nodiscard]] call_context& context() final { return context_.value(); }
  /// What holds the effects of its code, or null.
  [[nodiscard]] turn_output* output() noexcept { return saves_ && is_open ? &output_ : nullptr; }

 protected:
  /// Unless it `is_held` by whoever runs it, the turn may be destroyed by `on_end`.
  turn(const key_runner_setup& setup, bool is_held) noexcept
      : running_session(setup), setup_(&setup), saves_(setup.saves), is_held_(is_held) {}

  /// The handler will respond later. The context must get its `open_request_key`.
  virtual void on_suspension() = 0;
  /// Only the first call counts. It may come after the end.
  virtual void respond(any_result&& outcome) = 0;
  virtual void on_end() {}

  /// Begins a handler that may suspend, of an entity without `save` that stays `running`. Either its coroutine ends and
  /// `finish_unrecorded` follows, or `adopt` comes first.
  void begin_unrecorded(entity_cell& cell, const void* content, bool has_reader);
  /// The request has the entity from now on.
  void adopt(std::shared_ptr<key_request> record);
  /// Returns false if it needs a record after all.
  [[nodiscard]] virtual bool finish_unrecorded(any_result& /*returned*/) { return false; }
  [[nodiscard]] entity_cell* cell() const noexcept { return cell_; }

  void release() override;
  /// For a turn that has ended, and whose context the program may keep. It then refers to no entity.
  void detach();
  /// For one that has ended, and will be used again.
  void reset() noexcept;

  // It refers to this turn, so `detach` drops it.
  std::optional<call_context> context_;

 private:
  class posted_reply;

  void open() final;
  [[nodiscard]] std::shared_ptr<late_response> open_reply() final;
  [[nodiscard]] std::optional<any_result> run();
  /// Returns whether the object is new.
  [[nodiscard]] bool take_object();
  void prepare_saved_state();
  [[nodiscard]] std::optional<any_result> run_start_hook();
  /// Passes on the exception of the hook.
  [[nodiscard]] std::optional<any_result> finish_start_hook();
  void settle_start();
  [[nodiscard]] std::optional<any_result> run_handler();
  [[nodiscard]] std::optional<any_result> end_at_once(any_result&& returned, bool keeps_state);
  void note_suspension();
  /// For a request with an idempotency key. Returns its response if its handler must not run.
  [[nodiscard]] std::optional<any_result> look_up_request();
  /// Returns what the entity is to remember, if anything.
  [[nodiscard]] std::optional<remembered_request> take_identity(const any_result& returned);
  void remember(const key_request& job, const any_result& returned);
  void suspend();
  void forget_record() noexcept;
  void end_at_deadline();
  void finish_task();
  void finish_with_record(any_result&& returned);
  void finish(const key_request& job, any_result&& outcome);
  void stash();
  void close(bool keeps_state);
  void give_back(bool keeps_state);
  [[nodiscard]] any_result conclude(any_result&& outcome);
  [[nodiscard]] key_state state_after_request();
  [[nodiscard]] bool has_changes() const;
  void keep_after_refusal();
  [[nodiscard]] worker_owner& owner() const noexcept {
    return *std::get_deleter<worker_owner>(object_);
  }
  [[nodiscard]] std::shared_ptr<turn> keep_alive() {
    return is_held_ ? nullptr : shared_from_this();
  }

  const key_runner_setup* setup_;  // It is valid while the turn is open.
  const bool saves_;
  const bool is_held_;
  bool only_reads_ = false;
  bool is_opened_ = false;  // by a hook or a handler that may suspend
  bool has_suspended_ = false;
  bool commits_start_ = false;   // What its start hook has done takes effect with the request.
  bool awaits_reply_ = false;    // Its handler has returned, and has kept its `reply`.
  bool has_reader_ = true;       // of its response
  key_request* job_ = nullptr;   // `request`
  entity_cell* cell_ = nullptr;  // while it is open
  std::shared_ptr<any_keyed_worker> object_;
  std::uint64_t expiry_ = 0;  // the id of a timer
  actor_start start_;
  std::unique_ptr<remembered_request> identity_;
  turn_output output_;
  std::string own_name_;  // after `detach`
};

}  // namespace troupe::detail
