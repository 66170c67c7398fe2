#pragma once

#include "runtime/service/keys/key_effects.hpp"

// What a cluster does with the cell of a stored key. All functions are thread-safe, and run no code of the program on the
// thread of its links. Unless the cell has this committer, they do nothing and return false.

namespace troupe::detail {

/// For a `key_command`: makes a free key a stored one. Returns false if it lives already.
[[nodiscard]] bool begin_stored_key(entity_cell& cell, std::shared_ptr<key_committer> committer);

/// Adds the message for its next timer to the mailbox.
[[nodiscard]] bool ring_stored_key(const std::shared_ptr<entity_cell>& cell,
                                   const key_committer& committer);
/// Ends the phase `committing`.
void release_stored_key(const std::shared_ptr<entity_cell>& cell, const key_committer& committer);
/// The key loses its state, and the messages that wait or run get `unavailable`.
void clear_stored_key(const std::shared_ptr<entity_cell>& cell, const key_committer& committer);

/// Needs the lock of the cell.
[[nodiscard]] inline bool is_stored_by(const entity_cell& cell, const key_committer* committer) {
  return cell.is_stored() && cell.extras->committer.get() == committer;
}

}  // namespace troupe::detail
