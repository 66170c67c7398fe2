#pragma once

#include <vector>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/keys/owned_message.hpp"
#include "runtime/service/keys/ready_keys.hpp"
#include "runtime/service/keys/shedding_rule.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

class local_keys;

struct key_watch {
  std::shared_ptr<service_client> watcher;
  any_value notice;
};

/// What most keys without `save` never need.
struct key_extras {
  std::optional<std::string> bytes;
  std::uint64_t version = 0;  // counts the changes of the state
  duration busy_time{0};
  const void* borrower =
      nullptr;  // the lane that holds the key without a request; see `in_place_run`
  key_timers timers;
  std::vector<key_watch> watches;
};

/// The place of a key in the schedule of its timers and its idle time.
struct key_alarm : scheduled_item {
  key_cell* cell = nullptr;
  time_point due = time_point::max();  // under the lock of the cell
};

/// Who has a key. It handles one message at a time.
///
///   idle -> ready -> running -> idle or ready again
///                       +-> held -> likewise
///   whenever it is free and a checkout is its next message: checked_out -> likewise
enum class key_phase : std::uint8_t {
  idle,     // Its mailbox is empty.
  ready,    // It is listed in a `ready_keys`.
  running,  // One thread has claimed it, and alone may use its `worker` without the lock.
  held,     // `holder` has its state, or a lane has borrowed it.
  checked_out
};

/// One key in memory, and the client that its handles point at. It stays in the `key_directory` while it has a handle, a
/// state, a message or a watch, so a handle names a key and not one life of it.
///
/// Any thread may call its functions as a client. `lock` guards the members that follow it. It is never held while code of
/// the program runs, or while the last reference to this cell is released.
struct key_cell final : hosted_client, std::enable_shared_from_this<key_cell> {
  key_cell(local_keys& keys, std::string&& its_name, std::uint32_t its_hash) noexcept;
  ~key_cell() override;

  [[nodiscard]] error post(any_value&& message, const shared_attributes& attributes,
                           send_mode mode) override;
  [[nodiscard]] error post_moved(void* message, const value_operations& operations,
                                 const shared_attributes& attributes) override;
  [[nodiscard]] bool try_post(void* message, const value_operations& operations) override;
  [[nodiscard]] std::shared_ptr<suspension::state> send_awaited(planned_call& call,
                                                                task_frame& frame) override;
  [[nodiscard]] std::shared_ptr<service_client> client_of_key(
      std::optional<std::string>&& key) const override;
  [[nodiscard]] std::shared_ptr<service_client> by_routing_key() const override;
  [[nodiscard]] std::string_view key_name() const override { return name; }
  [[nodiscard]] error watch_key(const std::shared_ptr<service_client>& watcher,
                                const any_value& notice) override;
  void count_rejection() override;
  [[nodiscard]] std::shared_ptr<lost_messages> losses() const override;

  [[nodiscard]] local_keys& keys() const noexcept;

  // These need the lock.
  [[nodiscard]] bool is_busy() const noexcept { return phase != key_phase::idle; }
  [[nodiscard]] bool has_bytes() const noexcept { return extras && extras->bytes; }
  [[nodiscard]] bool has_timers() const noexcept { return extras && !extras->timers.empty(); }
  /// Otherwise only handles keep the cell.
  [[nodiscard]] bool exists() const noexcept {
    return is_alive || is_busy() || (extras && !extras->watches.empty());
  }
  key_extras& more() { return *(extras ? extras : extras = std::make_unique<key_extras>()); }
  void pin() {
    if (!self) self = shared_from_this();
  }

  const std::uint32_t hash;

  mutable spin_lock lock;
  key_phase phase = key_phase::idle;
  std::uint8_t listed_in =
      0;                  // a bit for each `ready_queue` that has it, also if it is no longer ready
  bool is_alive = false;  // It counts for `max_keys`.
  std::uint32_t open_gate = 0;  // the generation of the `key_gate` that has let it pass
  bool is_new = false;          // It stems from `new_key`, and has had no message.
  bool is_cleared = false;      // while it was running; that thread drops its state
  bool awaits_timer = false;    // Its mailbox has the message for one.
  detail::mailbox mailbox;
  std::shared_ptr<service_client>
      self;  // while it exists or is listed; it does not change while the key is running
  std::shared_ptr<void> worker;
  key_request* holder = nullptr;
  std::unique_ptr<key_extras> extras;
  time_point used;  // the end of its latest turn
  usual_turn_time turn_time;
  // Up to 48 bytes at the end share a cache line with the count of references to the next cell, which another thread may
  // run. So no usual message uses what follows. Only the first needs the lock.
  std::unique_ptr<key_alarm> alarm;
  key_cell* next_in_bucket = nullptr;  // belongs to the directory
  const std::string name;

 private:
  [[nodiscard]] error try_send(outgoing_request& request, key_callback& done) override;
};

}  // namespace troupe::detail
