#pragma once

#include "runtime/service/keys/local_keys.hpp"

// What a cluster does with the keys in the memory of its node. All functions are thread-safe, and run no code of the program
// on the thread of its links.

namespace troupe::detail {

[[nodiscard]] error cleared_key();

void apply_off_links(const std::shared_ptr<entity_cell>& cell, key_effects& effects);
/// Calls `change(effects)` under the lock of the cell.
template <class Change>
void change_off_links(const std::shared_ptr<entity_cell>& cell, const Change& change) {
  key_effects effects;
  {
    const std::lock_guard hold(cell->lock);
    change(effects);
  }
  apply_off_links(cell, effects);
}

/// Runs the command at once, and returns true, if the key is idle. Otherwise a key of another node is
/// about to move: the calls from other nodes that wait go back, and see `key_permits::pause` for its sends.
[[nodiscard]] bool run_if_idle(local_keys& keys, const std::string& key,
                               const key_command& command);
/// A key of another node has no more time before it moves. Its waiting messages fail, and a handler that has it loses it, as
/// at a deadline. It keeps the state and the timers of its last turn.
void free_for_move(local_keys& keys, const std::string& key);
/// Runs it ahead of all but the first of the messages that wait. It is destroyed without a call if the gate does not admit the key, or if the
/// key is cleared first.
void run_in_turn(local_keys& keys, const std::string& key, key_command command);
/// The same without the gate.
void push_command(const std::shared_ptr<entity_cell>& cell, key_command command);

/// From now on only keys that the rule accepts take messages, but those that wait still get their turns.
void set_key_gate(local_keys& keys, key_gate::rule admits_key);

/// Calls `read` under the lock of the key, if that exists.
void inspect_key(local_keys& keys, const std::string& key,
                 const std::function<void(const entity_cell&)>& read);

/// All keys end. The messages that wait or run get `unavailable`.
void clear_keys(local_keys& keys);
/// The same for one key, unless it is stored.
void clear_key(local_keys& keys, const std::string& key);

}  // namespace troupe::detail
