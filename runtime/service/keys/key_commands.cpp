#include "runtime/service/keys/key_commands.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::detail {
namespace {

std::vector<std::shared_ptr<key_request>> waiting_remote_calls(const entity_cell& cell) {
  std::vector<std::shared_ptr<key_request>> found;
  for (key_message* next = cell.mailbox.first(); next != nullptr; next = next->next) {
    if (next->is_waiting && next->is_call() &&
        envelope_of<remote_request>(call_of(*next).request) != nullptr)
      found.push_back(call_of(*next).self);
  }
  return found;
}

}  // namespace

error cleared_key() { return {errc::unavailable, "the node has lost the key"}; }

void apply_off_links(const std::shared_ptr<entity_cell>& cell, key_effects& effects) {
  if (!effects.worker && !effects.ended_actor && !effects.rare &&
      effects.destination == key_destination::none)
    return;
  run_off_links([cell, kept = std::make_shared<key_effects>(std::move(effects))] {
    cell->keys().turns().apply(*cell, *kept);
  });
}

void push_command(const std::shared_ptr<entity_cell>& cell, key_command command) {
  owned_message message = make_message(message_kind::command, to_any(std::move(command)));
  change_off_links(cell, [&](key_effects& effects) {
    if (!cell->keys().closure()) cell->keys().turns().push(*cell, std::move(message), effects);
  });
}

bool run_if_idle(local_keys& keys, const std::string& key, const key_command& command) {
  bool is_idle = false;
  std::vector<std::shared_ptr<key_request>> returned;
  const std::shared_ptr<entity_cell> cell = keys.directory().find_or_add(std::string(key));
  change_off_links(cell, [&](key_effects& effects) {
    is_idle = !cell->is_busy() && !keys.closure();
    if (is_idle) {
      cell->pin();
      command.run(*cell, effects);
      return keys.turns().advance(*cell, effects);
    }
    if (!cell->is_busy() || keys.setup().cluster->is_own(key)) return;
    if (cell->more().deadline_of_move == time_point())
      cell->extras->deadline_of_move = time_point::max();
    keys.turns().return_streamed(*cell, true, effects);
    returned = waiting_remote_calls(*cell);
  });
  if (returned.empty()) return is_idle;
  run_off_links([cell, returned = std::move(returned)] {
    for (const std::shared_ptr<key_request>& call : returned)
      cell->keys().requests().interrupt_waiting(*call, {errc::unavailable, "the key moves"});
  });
  return is_idle;
}

void free_for_move(local_keys& keys, const std::string& key) {
  const std::shared_ptr<entity_cell> cell = keys.directory().find(key);
  if (!cell || keys.setup().cluster->is_own(key)) return;
  change_off_links(cell, [&](key_effects& effects) {
    if (cell->is_stored()) return;
    keys.turns().reject_all(
        *cell, {errc::unavailable, "the node of the key has left before the message had its turn"},
        effects);
    const bool is_lent = cell->phase == key_phase::held && keys.setup().saves();
    if (cell->phase != key_phase::ready && !is_lent) return;
    if (cell->extras) cell->extras->borrower = nullptr;
    keys.turns().advance(*cell, effects);
  });
}

void run_in_turn(local_keys& keys, const std::string& key, key_command command) {
  owned_message message = make_message(message_kind::command, to_any(std::move(command)));
  const std::shared_ptr<entity_cell> cell = keys.directory().find_or_add(std::string(key));
  change_off_links(cell, [&](key_effects& effects) {
    if (keys.gate().admits(*cell)) keys.turns().push(*cell, std::move(message), effects);
  });
}

void set_key_gate(local_keys& keys, key_gate::rule admits_key) {
  keys.gate().set(keys.closure() ? nullptr : std::move(admits_key));
}

void inspect_key(local_keys& keys, const std::string& key,
                 const std::function<void(const entity_cell&)>& read) {
  const std::shared_ptr<entity_cell> cell = keys.directory().find(key);
  if (!cell) return;
  const std::lock_guard hold(cell->lock);
  if (cell->exists()) read(*cell);
}

void clear_keys(local_keys& keys) { keys.clear(cleared_key(), run_off_links); }

void clear_key(local_keys& keys, const std::string& key) {
  const std::shared_ptr<entity_cell> cell = keys.directory().find(key);
  if (!cell) return;
  change_off_links(cell, [&](key_effects& effects) {
    if (!cell->is_stored()) keys.turns().clear(*cell, cleared_key(), effects);
  });
}

}  // namespace troupe::detail
