#pragma once

#include <mutex>

#include "runtime/service/keys/key_effects.hpp"
#include "runtime/service/keys/key_scheduler.hpp"
#include "runtime/service/keys/mailbox_bounds.hpp"

namespace troupe::detail {

class remote_request;
class send_run;

using cell_lock = std::unique_lock<cell_mutex>;

enum class delivery : std::uint8_t { accepted, rejected, left_to_cluster };

/// Moves keys through the phases of `key_phase`: it puts a message into its mailbox, makes the key ready, and hands the next
/// message to whoever has claimed it. A key takes its messages in the order of their arrival.
///
/// Any thread may call it. `remove` and the functions that take
/// `key_effects` need the lock of the cell, but for `notify`, `schedule` and `apply`, which follow its release.
class key_turns {
 public:
  key_turns(local_keys& keys, const service_options& options, std::size_t threads);

  /// Takes over the message if it accepts it. `problem` gets the reason of a rejection.
  [[nodiscard]] delivery accept(entity_cell& cell, owned_message& message, bool sender_waits,
                                error& problem);
  /// The same for the usual case. After false, nothing has changed, and `accept` must decide. `kind` is that of the
  /// message, for the compiler.
  [[nodiscard]] bool try_accept(entity_cell& cell, key_message& message, message_kind kind,
                                bool sender_waits);
  /// The same for a send, and quickest if a hot loop sends to an idle entity.
  [[nodiscard]] static bool try_accept_send(entity_cell& cell, key_message& message,
                                            bool sender_waits);
  /// For a send of a stream from another node. After false, it must be returned.
  [[nodiscard]] bool accept_streamed(entity_cell& cell, owned_message& message,
                                     const remote_request& envelope);
  /// Like `try_accept_send`, for the next content of a run.
  [[nodiscard]] bool try_extend(entity_cell& cell, send_run& run);
  /// Adds a command beyond all bounds, behind the first message and earlier commands.
  void push(entity_cell& cell, owned_message message, key_effects& effects);

  /// Has the start hook run before all messages. It needs the lock of a key that is not ready, and `advance` must follow.
  void push_start(entity_cell& cell, std::uint64_t restarts);
  /// Takes that back. Returns false if no start hook is due.
  [[nodiscard]] bool withdraw_start(entity_cell& cell, key_effects& effects);
  /// Adds the message for the next timer. It needs the lock, and `advance` must follow for a key that is free.
  void push_timer(entity_cell& cell);

  /// For a key that has left a ready queue. After true it is `running`, and the caller has its lock.
  [[nodiscard]] static bool claim(const ready_key& key);
  /// Removes the first message of a running key. Returns null if there is none to run.
  [[nodiscard]] owned_message take(entity_cell& cell, time_point now, key_effects& effects);
  /// The same, and releases the lock, which the caller must have. Without a message, the key is no longer running.
  [[nodiscard]] owned_message take_and_unlock(entity_cell& cell, time_point now);
  /// Removes any message that waits.
  [[nodiscard]] owned_message remove(entity_cell& cell, key_message& message);
  /// A record takes the place of a call that waits. Returns that.
  key_message& record(entity_cell& cell, quick_call& quick, key_effects& effects);
  /// For a ready key that has got a call by `record`.
  void hasten(entity_cell& cell, key_effects& effects) const;
  /// A send or a quick call that has the key and has not begun is the first in the mailbox again, which takes it over.
  void put_back(entity_cell& cell, key_message& message) noexcept;
  /// For a first message that is a `send_run`: its first content becomes a send of its own. Returns that.
  static key_message& split_run(entity_cell& cell);
  /// For a running key that is alive or may begin, and whose first message is a send.
  [[nodiscard]] owned_message remove_first_send(entity_cell& cell);
  /// The same for one that is alive. The caller owns the message.
  [[nodiscard]] key_message& pop_send(entity_cell& cell);
  /// Frees a running key, and releases its lock, which the caller must have. The cell may be gone when it returns.
  void leave(entity_cell& cell);
  /// The same after `put_back`, whose messages may have missed the end of the entity.
  void leave_evicted(entity_cell& cell);
  /// For a key that is free: it rests, or goes on with its next message.
  void advance(entity_cell& cell, key_effects& effects);
  /// Needs the lock. A stop waits for a handler that has outlived its request only if messages wait behind it.
  void count_blocked_mailbox(entity_cell& cell) const;
  /// Returns the sends of streams to their senders. Each stream keeps its order, since none of its later sends stays.
  void return_streamed(entity_cell& cell, bool only_waiting, key_effects& effects);
  /// Whether it should do so, lest other messages wait long behind them. They then come one at a time.
  [[nodiscard]] static bool is_slow_for_streams(const entity_cell& cell) noexcept {
    constexpr duration max_wait = std::chrono::milliseconds(100);
    return cell.may_have_streamed && cell.turn_time.mean() * cell.mailbox.waiting() > max_wait;
  }
  void reject_all(entity_cell& cell, const error& reason, key_effects& effects);
  /// The key ends. Its messages are rejected, and whoever has it loses it.
  void clear(entity_cell& cell, const error& reason, key_effects& effects);

  /// The first half of `apply`: all that others may see. A response may go between the two.
  void notify(key_effects& effects);
  void schedule(entity_cell& cell, key_destination destination);
  void apply(entity_cell& cell, key_effects& effects) {
    notify(effects);
    schedule(cell, effects.destination);
  }

  [[nodiscard]] std::size_t waiting() const noexcept { return bounds_.waiting(); }

 private:
  /// These three are called with the lock, and release it.
  [[nodiscard]] bool append_and_unlock(entity_cell& cell, key_message& message, loop* near);
  [[nodiscard]] bool accept_and_unlock(entity_cell& cell, key_message& message, message_kind kind,
                                       bool sender_waits);
  [[nodiscard]] bool accept_send_and_unlock(entity_cell& cell, key_message& message,
                                            bool sender_waits);
  [[nodiscard]] bool may_go_first(message_kind kind, const loop* near) const noexcept;
  [[nodiscard]] bool try_begin(entity_cell& cell, key_message& message, bool goes_first,
                               loop* near);
  void enqueue(entity_cell& cell, owned_message message, bool goes_first, key_effects& effects);
  [[nodiscard]] error check_turn(const entity_cell& cell, key_message& first, time_point now) const;
  void advance_and_unlock(entity_cell& cell);
  /// Makes the first message one that `remove` and `key_requests` know, and returns it.
  [[nodiscard]] key_message& make_first_usual(entity_cell& cell, key_effects& effects);
  void list_for_all(entity_cell& cell, key_destination destination);
  [[nodiscard]] error find_room(entity_cell& cell, key_message& message, bool sender_waits,
                                key_effects& effects);
  [[nodiscard]] key_destination make_ready(entity_cell& cell) const;
  [[nodiscard]] key_destination list_for_calls(entity_cell& cell) const;
  void list(entity_cell& cell, key_destination destination, loop* near);
  [[nodiscard]] owned_message take_timer(entity_cell& cell);
  void add_due_timer(entity_cell& cell);
  void run_commands(entity_cell& cell, key_effects& effects);
  void notify_rarely(key_effects::rare_effects& effects);

  local_keys& keys_;
  const std::size_t max_first_messages_;  // that are ready without counting as waiting
  const std::size_t max_ready_calls_;
  const bool has_idle_time_;
  const bool takes_runs_;
  mailbox_bounds bounds_;
};

/// Enough messages to keep the workers busy, and few enough to leave slots of the router to callers.
[[nodiscard]] std::size_t max_active_messages(const service_options& options);

}  // namespace troupe::detail
