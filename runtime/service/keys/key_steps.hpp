#pragma once

#include "runtime/service/keys/key_cell.hpp"

namespace troupe::detail {

/// What is left to do after a decision about keys, when their lock has been released.
struct key_steps {
  struct failure {
    std::string key;
    key_mailbox messages;
    error reason;
  };
  struct rare_steps {
    std::vector<failure> failures;
    std::vector<key_watch> notices;
    std::vector<std::pair<key_mailbox, key_contents>> loans;
    std::vector<key_turn*> given_up;  // while they paused
    // Their destructors are code of the program.
    std::vector<key_state> old_states;
    bool wakes_alarm = false;
  };

  explicit key_steps(time_point time) noexcept : now(time) {}

  void run(key_turn& turn) noexcept {
    (last_turn == nullptr ? first_turn : last_turn->next) = &turn;
    last_turn = &turn;
  }
  rare_steps& more() { return *(rare ? rare : rare = std::make_unique<rare_steps>()); }
  void fail(const key_cell& cell, key_mailbox&& messages, const error& reason) {
    more().failures.push_back({*cell.name, std::move(messages), not_run(reason)});
  }
  void tick_by(time_point due) noexcept { next_due = std::min(next_due, due); }

  time_point now;
  time_point next_due = time_point::max();
  key_turn* first_turn = nullptr;
  key_turn* last_turn = nullptr;
  std::unique_ptr<rare_steps> rare;
};

}  // namespace troupe::detail
