#pragma once

#include "runtime/service/calls/own_attempt.hpp"
#include "runtime/service/keys/key_turns.hpp"
#include "runtime/service/keys/request_deadlines.hpp"

namespace troupe::detail {

/// Takes each `key_request` of one service from its beginning to exactly one response.
///
/// A lane ends a request itself only if it has succeeded quickly. The router adopts any other as if it had sent the attempt,
/// so the rules for retries, the breaker, ejection, shedding and health exist once.
///
/// Any thread may call it, without the lock of a cell. `routes` is that of `dispatcher::adopt`.
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): what threads write has its own cache line
class key_requests {
 public:
  key_requests(local_keys& keys, std::size_t threads) : keys_(keys), deadlines_(threads) {}

  /// Takes over its arguments if it accepts the call. The request has its ids, and its attributes were checked.
  [[nodiscard]] delivery call(entity_cell& cell, outgoing_request& request, key_callback& done,
                              error& problem);
  /// The same for `service_client::send_awaited`, outside of a cluster. A rejection is its response.
  void await(entity_cell& cell, planned_call& plan, task_frame& frame,
             std::shared_ptr<suspension::state>& wait);
  /// For the caller of a quick call that has no response after some time. It gets a record if it still waits.
  void review(quick_call& quick, const std::shared_ptr<const keyed_request>& waiter);
  /// For a message that has left its mailbox, and will not run.
  void reject(const entity_cell& cell, owned_message message, const error& reason);

  /// The record of a message that has left its mailbox. The time of a send begins at `now`.
  [[nodiscard]] std::shared_ptr<key_request> record_of(entity_cell& cell, owned_message message,
                                                       time_point now);
  /// The caller must see to it that the alarm rings at its deadline.
  [[nodiscard]] std::shared_ptr<key_request> record_of(quick_call& quick);
  /// For a send or a quick call whose handler has begun. It takes over the message.
  [[nodiscard]] std::shared_ptr<key_request> record_of_running(entity_cell& cell,
                                                               key_message& message,
                                                               time_point start);
  /// Like `take_key`, for such a request to an entity without `save`.
  void take_running_key(key_request& request);
  /// Gives the request the running key and its state. Returns false, and ends it, if that key was cleared, or if it is a timer
  /// that cannot be decoded.
  [[nodiscard]] bool take_key(key_request& request);
  /// Asks the router for a worker.
  void route(key_request& request);
  /// Precedes `begin` for a handler that suspends. The request counts until it has ended, or the router has it.
  static void count_suspension(key_request& request, std::atomic<std::size_t>& count) noexcept;
  /// A lane begins its attempt. Then either `claim` succeeds, or the router adopts it at its deadline or cancellation.
  void begin(key_request& request, const std::string& worker, time_point now);
  /// After true, `succeed` or `hand_over` must follow.
  [[nodiscard]] static bool claim(key_request& request) noexcept;
  void succeed(key_request& request, any_value&& response, time_point now, bool routes);
  void hand_over(key_request& request, attempt_outcome outcome, bool routes);
  /// For the router's response, or one in its place.
  void finish(key_request& request, any_result&& response);

  /// For a runner of keys without `save`: the handler has ended, and `request.state` is what the key has now.
  void end_handler(key_request& request);

  /// Likewise for a call whose reply the key keeps, before `end_handler`.
  void defer(key_request& call);

  /// Has no effect unless the call waits in its mailbox.
  void interrupt_waiting(key_request& request, const error& reason);
  /// Ends the requests whose deadline is not after `latest_deadline`. Returns the earliest deadline of the others.
  /// A reason without a text gets the one that fits each request.
  time_point end_overdue(time_point latest_deadline, const error& reason);
  [[nodiscard]] time_point next_deadline() { return deadlines_.next_due(); }

 private:
  [[nodiscard]] message_kind kind_of_call(const call_origin& origin) const noexcept;
  [[nodiscard]] std::shared_ptr<suspension::state> await_with_record(entity_cell& cell,
                                                                     planned_call& plan,
                                                                     task_frame& frame,
                                                                     bool is_sample);
  [[nodiscard]] std::shared_ptr<key_request> record_of_send(entity_cell& cell,
                                                            const key_message& message,
                                                            any_value&& content, time_point now);
  void set_times(key_request& call, const task_frame& frame, bool is_sample) const;
  /// Returns whether the mailbox has accepted it. Otherwise it sets `outcome`.
  [[nodiscard]] bool submit(key_request& call, const std::shared_ptr<const keyed_request>& waiter,
                            delivery& outcome, error& problem);
  void check_accepted(key_request& call, const std::shared_ptr<const keyed_request>& waiter);
  /// Continues `take_key`, and may release the lock.
  [[nodiscard]] bool take_timer(key_request& request, const key_timers::value_type& timer,
                                cell_lock& hold);
  /// These two need the lock of the cell.
  void admit_answer(key_request& request) const;
  void end_deferral(key_request& call);
  void watch_cancellation(key_request& call);
  void succeed_otherwise(key_request& request, any_value&& response, time_point now, bool routes);
  static void resume(std::shared_ptr<key_request>&& request, any_result&& response);
  void watch_deadline(key_request& request);
  void count_as_open(key_request& request) noexcept;
  void interrupt(key_request& request, const error& reason);
  /// The entity goes on without a call that has borrowed it.
  void end_borrow(const key_request& call);
  /// For a request that has failed before its handler. Returns whether it is back in the mailbox.
  [[nodiscard]] bool keep_for_next_entity(key_request& request, const error& problem,
                                          time_point now, key_effects& effects);
  /// Returns false if the request is a timer that will come again.
  [[nodiscard]] bool give_back_key(key_request& request, any_result& response, time_point now,
                                   key_effects& effects);
  [[nodiscard]] bool give_back_saved_key(key_request& request, any_result& response, time_point now,
                                         key_effects& effects);
  /// Needs the lock of the cell. `changed` may be null; see `key_lifecycle::store`.
  void free_key(key_request& request, key_state* changed, time_point now, key_effects& effects);
  /// The first half of that, for a request that has its key.
  void store_state(key_request& request, key_state* changed, time_point now, key_effects& effects);
  /// Returns whether the request had its key.
  bool free_key(key_request& request, key_state* changed);
  void respond(key_request& request, any_result&& response);
  void deliver_answer(key_request& request);
  void note_outcome(const entity_cell& cell, const key_request* call, const error& problem) const;
  void note_rejection(const entity_cell& cell, const key_request* call, const call_origin& origin,
                      const error& reason) const;
  /// Returns the last reference that the keys had.
  std::shared_ptr<key_request> release(key_request& request);

  local_keys& keys_;
  request_deadlines deadlines_;
  alignas(cache_line_bytes) std::atomic<std::uint64_t> last_hold_ = 0;
};

/// What the router gets for it.
[[nodiscard]] outgoing_request outgoing_request_of(const key_request& request);

[[nodiscard]] error lost_key();
/// For a change that is not confirmed, since the `key_gate` has closed meanwhile.
[[nodiscard]] error uncertain_owner();

}  // namespace troupe::detail
