#pragma once

#include "runtime/service/keys/key_turns.hpp"

namespace troupe::detail {

/// Paces the messages of one kind that ask for permits, so that a burst waits in its mailboxes and does not overflow the router.
struct permit_window {
  std::size_t max_active = 0;
  std::size_t max_open = 0;
  std::size_t active = 0;  // Their handlers have not returned.
  std::size_t open = 0;    // those, and the suspended ones

  [[nodiscard]] bool has_room() const noexcept { return active < max_active && open < max_open; }
};

/// Asks the router for a worker while lanes may not begin messages by themselves; see `local_keys::needs_permits`. The key
/// is held meanwhile, with its message in front.
///
/// Sends have one window. Keys for which a request of their own service waits have another, whose messages need no slot of
/// the service, so its holders never wait for the first. Other calls are left to the queue of the router.
///
/// Any thread may call it, without the lock of a cell. Its own lock is taken after that of a cell.
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): what threads write has its own cache line
class key_permits {
 public:
  key_permits(local_keys& keys, const service_options& options);

  /// Until a message gives back its permit, no further one may begin.
  [[nodiscard]] bool is_full() const noexcept { return is_full_.load(std::memory_order_relaxed); }

  /// Asks for the keys in the shared queue, as long as permits are needed and the windows have room.
  void request_for_ready_keys();
  /// For a running key whose first message is a call that needs no window.
  void request_for_call(entity_cell& cell);
  /// For a message that a lane has taken, and cannot begin.
  void request(entity_cell& cell, owned_message message, time_point now);
  /// Asks for the first message of a ready key if that is a call which was sent before `latest`. Unless `wanted` is null,
  /// it must be that call, and have found its key idle. Returns whether it has.
  bool take_ready_call(entity_cell& cell, const key_request* wanted, time_point latest);

  /// The handler responds later.
  void suspend(key_request& request);
  /// For a send that was rejected before its handler. Returns whether it keeps its key, and asks again.
  [[nodiscard]] bool pause(key_request& request, const error& problem);
  /// Returns whether that has made room in a window.
  bool give_back(key_request& request);
  /// The paused requests ask again at once.
  void end_pauses();
  /// Takes the paused requests that are due.
  [[nodiscard]] std::vector<key_request*> take_paused(time_point now);
  [[nodiscard]] time_point next_due();

 private:
  /// Returns false if no ready key has room in its window.
  [[nodiscard]] bool request_for_next_key();
  [[nodiscard]] permit_window* window_for(const entity_cell& cell);
  /// Releases the lock. `reserved` may be null. Returns whether its place was used.
  bool request_first(entity_cell& cell, cell_lock& hold, permit_window* reserved);
  void route(entity_cell& cell, owned_message message, permit_window* reserved, time_point now);
  /// These two need the lock.
  void occupy(permit_window& window);
  void deactivate(key_request& request);
  void publish_room();

  local_keys& keys_;
  std::atomic<bool> is_full_ = false;
  alignas(cache_line_bytes) spin_lock lock_;
  permit_window of_sends_;
  permit_window of_awaited_;
  timer_schedule<key_request> paused_;
};

}  // namespace troupe::detail
