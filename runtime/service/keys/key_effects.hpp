#pragma once

#include "runtime/service/keys/key_cell.hpp"

namespace troupe::detail {

struct key_effects;

/// The content of a message of the kind `command`. It runs in its turn, under the lock of its key.
struct key_command {
  std::function<void(entity_cell&, key_effects&)> run;
};

/// Where a key goes that has a message, once its lock is released.
enum class key_destination : std::uint8_t {
  none,
  send_queue,
  call_queue,
  already_listed,
  router  // Its call needs a permit at once. The key is `running` until then.
};

/// What is left to do after a change of one key, when its lock is released. See `key_turns::apply`.
struct key_effects {
  struct rejection {
    owned_message message;
    error reason;
  };
  struct watch_changes {
    watch_list due;  // Their watchers get their notices.
    key_end end;     // of the key that they watch
    std::vector<std::shared_ptr<key_watch>> cancelled;
    std::vector<std::shared_ptr<key_watch>> dormant;
  };
  struct rare_effects : transient {
    std::shared_ptr<entity_cell> cell;  // of the rejections and the orphans
    std::vector<rejection> rejections;
    std::vector<owned_message> commands;             // that have run; also returned sends
    std::vector<std::unique_ptr<key_extras>> ended;  // Their timers have messages of the program.
    watch_changes watches;
    std::shared_ptr<entity_cell> parked;                // It may take its next step.
    std::vector<std::shared_ptr<entity_cell>> orphans;  // Their stored parent has left the memory.
    std::shared_ptr<turn> interrupted;
    time_point alarm = time_point::max();
  };

  rare_effects& more() { return *(rare ? rare : rare = std::make_unique<rare_effects>()); }
  void ring_by(time_point due) { more().alarm = std::min(more().alarm, due); }
  void reject(entity_cell& cell, owned_message message, error reason) {
    if (!more().cell) rare->cell = cell.shared_from_this();
    rare->rejections.push_back({std::move(message), std::move(reason)});
  }

  std::shared_ptr<service_client>
      pin;                       // It may be the last reference to the cell, and so to all keys.
  std::shared_ptr<void> worker;  // Its destructor is code of the program.
  std::shared_ptr<service_client> ended_actor;  // the cell, if it was spawned
  std::shared_ptr<turn> ended_turn;
  std::unique_ptr<rare_effects> rare;
  key_destination destination = key_destination::none;
};

}  // namespace troupe::detail
