#include "runtime/service/keys/stored_cell.hpp"

#include "runtime/service/keys/key_commands.hpp"

namespace troupe::detail {

// It does not count among the keys that are alive, since the store has it too.
bool begin_stored_key(entity_cell& cell, std::shared_ptr<key_committer> committer) {
  if (cell.is_alive || cell.keys().closure()) return false;
  cell.more().committer = std::move(committer);
  cell.extras->next_start = start_reason::loaded;
  cell.is_alive = true;
  cell.used = cell.keys().now();
  return true;
}

bool ring_stored_key(const std::shared_ptr<entity_cell>& cell, const key_committer& committer) {
  bool is_own = false;
  change_off_links(cell, [&](key_effects& effects) {
    is_own = is_stored_by(*cell, &committer);
    if (!is_own) return;
    cell->keys().turns().push_timer(*cell);
    if (!cell->is_busy()) cell->keys().turns().advance(*cell, effects);
  });
  return is_own;
}

// While it is committing, `used` is the start of its turn.
void release_stored_key(const std::shared_ptr<entity_cell>& cell, const key_committer& committer) {
  const time_point now = cell->keys().now();
  change_off_links(cell, [&](key_effects& effects) {
    if (!is_stored_by(*cell, &committer) || cell->phase != key_phase::committing) return;
    cell->turn_time.record(now - std::exchange(cell->used, now));
    cell->keys().turns().advance(*cell, effects);
  });
}

void clear_stored_key(const std::shared_ptr<entity_cell>& cell, const key_committer& committer) {
  change_off_links(cell, [&](key_effects& effects) {
    if (is_stored_by(*cell, &committer)) cell->keys().turns().clear(*cell, cleared_key(), effects);
  });
}

}  // namespace troupe::detail
