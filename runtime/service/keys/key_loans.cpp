#include "runtime/service/keys/key_loans.hpp"

namespace troupe::detail {

result<std::optional<key_contents>> borrow_key(local_keys& keys, const std::string& key,
                                               bool ignores_limit, key_borrower later) {
  error problem;
  std::optional<key_contents> contents;
  keys.change([&](key_ledger& ledger, key_steps& steps) {
    key_cells& cells = ledger.cells();
    problem = ledger.closure();
    if (!problem && !ignores_limit && cells.find(key) == nullptr)
      problem = cells.check_beginning(message_kind::loan);
    if (problem) return;
    key_cell& cell = cells.find_or_add(key);
    if (!cell.is_busy()) {
      contents = cells.lend_to_cluster(cell);
      return;
    }
    key_mailbox added;
    added.emplace_back(
        outgoing_request{.content = to_any(std::move(later)), .deadline = {}, .sent = steps.now},
        message_kind::loan);
    ledger.enqueue(cell, added, steps);
  });
  if (problem) return problem;
  return contents;
}

void give_back_key(local_keys& keys, const std::string& key, key_contents contents, bool was_used) {
  keys.change([&](key_ledger& ledger, key_steps& steps) {
    key_cell* const cell = ledger.cells().find(key);
    if (cell == nullptr || !std::exchange(cell->is_lent, false)) return;
    if (was_used || !cell->has_bytes()) cell->used = steps.now;
    cell->more().version = contents.version;
    cell->busy_time = contents.busy_time;
    cell->turn_time = {contents.turn_time, contents.turn_time};
    ledger.cells().store(*cell, contents.state, steps);
    ledger.advance(*cell, steps);
  });
}

void set_key_gate(local_keys& keys, key_gate gate) {
  keys.change([&](key_ledger& ledger, key_steps&) { ledger.set_gate(std::move(gate)); });
}

void clear_keys(local_keys& keys) {
  keys.change([](key_ledger& ledger, key_steps& steps) {
    ledger.clear({errc::unavailable, "the node has lost the key"}, steps);
  });
}

}  // namespace troupe::detail
