#pragma once

#include <deque>

#include "runtime/service/keys/key_cells.hpp"
#include "runtime/service/keys/key_mailboxes.hpp"

namespace troupe::detail {

using key_gate = std::function<bool(std::string_view key)>;

/// Paces the turns of one kind, so that a burst for many keys waits in their mailboxes and does not overflow the router.
struct turn_window {
  std::uint8_t bit = 0;
  std::size_t max_active = 0;
  std::size_t max_open = 0;
  std::size_t active = 0;            // Their handlers have not returned.
  std::size_t open = 0;              // those, and the suspended ones
  std::deque<key_cell*> ready = {};  // the keys that wait for room

  [[nodiscard]] bool has_room() const noexcept { return active < max_active && open < max_open; }
  [[nodiscard]] bool is_free() const noexcept { return has_room() && ready.empty(); }
};

/// Decides which message of which key has its turn. A key has one at a time, in the order of arrival.
///
///   at rest -> [ready in a window] -> in a turn [-> paused -> in the turn] -> at rest, or ready again
///           -> lent to the cluster ->
///
/// Sends have one window. Keys for which a request of their own service waits have another, whose turns need no slot
/// of the service, so its holders never wait for the first. Other calls are left to the queue of the router.
class key_ledger {
 public:
  key_ledger(const std::string& path, const key_setup& setup, const service_options& options);

  /// Takes the only message of `added`, unless it returns an error or `nullopt`. See `local_keys::call`.
  [[nodiscard]] std::optional<error> submit(const std::string& key, key_mailbox& added,
                                            bool sender_waits, key_steps& steps);
  /// Adds a message beyond all bounds.
  void enqueue(key_cell& cell, key_mailbox& added, key_steps& steps);
  /// Has no effect on a call that does not wait.
  void fail_call(const key_mailboxes::call_id& call, const error& reason, key_steps& steps);
  /// Returns the earliest deadline of the other calls that wait.
  time_point fail_calls(time_point latest_deadline, const error& reason, key_steps& steps);

  static void suspend(key_turn& turn) noexcept;
  /// For a send that was rejected before its handler. Returns whether it keeps its key, and runs again.
  [[nodiscard]] bool pause(key_turn& turn, const error& problem, key_steps& steps);
  /// The turn has its response. It lives as long as the result.
  [[nodiscard]] std::shared_ptr<key_turn> end_turn(key_turn& turn) noexcept;
  /// Lets the next message of its key run. See `key_cells::store` for `changed`, which may be null.
  void free_key(key_turn& turn, key_state* changed, key_steps& steps);
  /// To be called after a key has changed. It may remove the cell. `granted` has room for it.
  void advance(key_cell& cell, key_steps& steps, const turn_window* granted = nullptr);
  /// Ends each decision.
  void begin_ready(key_steps& steps);

  /// Returns when to call it again.
  [[nodiscard]] time_point tick(key_steps& steps);
  void set_gate(key_gate gate) { gate_ = closure_ ? nullptr : std::move(gate); }
  void clear(const error& reason, key_steps& steps);
  void close(const error& reason, key_steps& steps);

  [[nodiscard]] key_cells& cells() noexcept { return cells_; }
  [[nodiscard]] const key_cells& cells() const noexcept { return cells_; }
  [[nodiscard]] const error& closure() const noexcept { return closure_; }
  [[nodiscard]] std::size_t waiting() const noexcept { return mailboxes_.size(); }
  [[nodiscard]] bool has_work() const noexcept { return open_turns_ + waiting() > 0; }

 private:
  [[nodiscard]] bool serves(const std::string& key) const {
    return !setup_.cluster || (gate_ && gate_(key));
  }
  [[nodiscard]] turn_window* window_for(const key_cell& cell, const key_message& first);
  [[nodiscard]] error accept(key_cell& cell, key_mailbox& added, bool sender_waits,
                             key_steps& steps);
  void begin_first(key_cell& cell, turn_window* window, key_steps& steps);
  void begin_timer(key_cell& cell, key_mailbox& taken, turn_window* window, key_steps& steps);
  key_turn& begin_turn(key_cell& cell, key_mailbox& taken, turn_window* window, key_steps& steps);

  const key_setup& setup_;
  const std::uint32_t id_;  // see `service_id`
  key_cells cells_;
  key_mailboxes mailboxes_;
  turn_window of_sends_;
  turn_window of_awaited_;
  std::multimap<time_point, key_turn*> paused_;
  std::size_t open_turns_ = 0;
  std::uint64_t last_hold_ = 1ULL << 63U;  // The cluster counts its own from 0.
  time_point next_tick_ = time_point::max();
  key_gate gate_;
  error closure_;  // what all messages get after `close`
};

}  // namespace troupe::detail
