#pragma once

#include <troupe/keyed.hpp>

#include <memory>
#include <optional>
#include <string>

#include "runtime/service/calls/output_gate.hpp"
#include "runtime/service/keys/key_runner.hpp"
#include "runtime/service/keys/running_session.hpp"

namespace troupe::detail {

struct key_request;

/// One attempt at a request that has taken its entity (`key_requests::take_key`), from the start hook to the response. It
/// is *open* for that time, and owns the object and the coroutine.
///
/// With `save`, the response carries the new state. Without it, a request begins once at most, and changes the state in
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
  /// The state that its later work must wait for with its output, or null.
  [[nodiscard]] const unconfirmed_state* unconfirmed() const noexcept {
    return unconfirmed_.gate ? &unconfirmed_ : nullptr;
  }

 protected:
  /// Unless it `is_held` by whoever runs it, the turn may be destroyed by `on_end`.
  turn(const key_runner_setup& setup, bool is_held) noexcept
      : running_session(setup), setup_(&setup), saves_(setup.saves), is_held_(is_held) {}

  /// The handler will respond later. The context must get its `open_request_key`.
  virtual void on_suspension() = 0;
  /// Only the first call counts. It may come after the end.
  virtual void respond(any_result&& outcome) = 0;
  virtual void on_end() {}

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
  [[nodiscard]] std::optional<any_result> run_behind_gate();
  [[nodiscard]] std::shared_ptr<any_keyed_worker> take_object() const;
  void prepare_saved_state();
  void suspend();
  void end_at_deadline();
  void finish_task();
  void finish(const key_request& job, any_result&& outcome);
  void stash();
  void close(bool keeps_state);
  void give_back(bool keeps_state);
  [[nodiscard]] any_result conclude(any_result&& outcome);
  [[nodiscard]] std::shared_ptr<turn> keep_alive() {
    return is_held_ ? nullptr : shared_from_this();
  }

  const key_runner_setup* setup_;  // It is valid while the turn is open.
  const bool saves_;
  const bool is_held_;
  bool only_reads_ = false;
  bool has_begun_entity_ = false;  // Its start hook has run.
  bool awaits_reply_ = false;      // Its handler has returned, and has kept its `reply`.
  key_request* job_ = nullptr;     // `request`
  std::shared_ptr<any_keyed_worker> object_;
  std::uint64_t expiry_ = 0;  // the id of a timer
  unconfirmed_state unconfirmed_;
  std::string own_name_;  // after `detach`
};

}  // namespace troupe::detail
