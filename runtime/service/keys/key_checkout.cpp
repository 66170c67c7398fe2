#include "runtime/service/keys/key_checkout.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::detail {
namespace {

error cleared_key() { return {errc::unavailable, "the node has lost the key"}; }

/// Calls `change(effects)` under the lock of the cell.
template <class Change>
void change_off_links(std::shared_ptr<key_cell> cell, const Change& change) {
  key_effects effects;
  {
    const std::lock_guard hold(cell->lock);
    change(effects);
  }
  if (!effects.worker && !effects.ended_actor && !effects.rare &&
      effects.destination == key_destination::none)
    return;
  run_off_links([cell = std::move(cell), kept = std::make_shared<key_effects>(std::move(effects))] {
    cell->keys().turns().apply(*cell, *kept);
  });
}

}  // namespace

result<std::optional<key_contents>> check_out_key(local_keys& keys, const std::string& key,
                                                  bool ignores_limit,
                                                  std::function<void(key_contents)> later) {
  error problem;
  std::optional<key_contents> contents;
  const std::shared_ptr<key_cell> cell = keys.directory().find_or_add(std::string(key));
  change_off_links(cell, [&](key_effects& effects) {
    problem = keys.closure();
    if (!problem && !ignores_limit && !cell->exists() && !keys.lifecycle().has_room())
      problem = keys.lifecycle().no_room();
    if (problem) return;
    if (!cell->is_busy()) return void(contents = check_out_contents(*cell));
    keys.turns().push(*cell,
                      make_message(message_kind::checkout, to_any(key_checkout{std::move(later)})),
                      effects);
  });
  if (problem) return problem;
  return contents;
}

void check_in_key(local_keys& keys, const std::string& key, key_contents contents, bool was_used) {
  const std::shared_ptr<key_cell> cell = keys.directory().find(key);
  if (!cell) return;
  const time_point now = keys.now();
  change_off_links(cell, [&](key_effects& effects) {
    if (cell->phase != key_phase::checked_out) return;
    if (was_used || !cell->has_bytes()) cell->used = now;
    cell->more().version = contents.version;
    cell->extras->busy_time = contents.busy_time;
    cell->turn_time = usual_turn_time(contents.turn_time);
    keys.lifecycle().store(*cell, contents.state, {end_reason::node_gone, false}, effects);
    keys.turns().advance(*cell, effects);
  });
}

void set_key_gate(local_keys& keys, key_gate::rule admits_key) {
  keys.gate().set(keys.closure() ? nullptr : std::move(admits_key));
}

void end_key_unless_begun(local_keys& keys, const std::string& key) {
  const std::shared_ptr<key_cell> cell = keys.directory().find(key);
  if (!cell) return;
  change_off_links(cell, [&](key_effects& effects) {
    if (!cell->is_busy()) keys.turns().advance(*cell, effects);
  });
}

void inspect_key(local_keys& keys, const std::string& key,
                 const std::function<void(const key_cell&)>& read) {
  const std::shared_ptr<key_cell> cell = keys.directory().find(key);
  if (!cell) return;
  const std::lock_guard hold(cell->lock);
  if (cell->exists()) read(*cell);
}

void clear_keys(local_keys& keys) { keys.clear(cleared_key(), run_off_links); }

void clear_key(local_keys& keys, const std::string& key) {
  const std::shared_ptr<key_cell> cell = keys.directory().find(key);
  if (!cell) return;
  change_off_links(
      cell, [&](key_effects& effects) { keys.turns().clear(*cell, cleared_key(), effects); });
}

}  // namespace troupe::detail
