#pragma once

#include <list>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/keys/cell_mutex.hpp"
#include "runtime/service/keys/key_life.hpp"
#include "runtime/service/keys/owned_message.hpp"
#include "runtime/service/keys/ready_keys.hpp"
#include "runtime/service/keys/shedding_rule.hpp"

namespace troupe::detail {

class local_keys;

using watch_list = std::list<std::shared_ptr<key_watch>>;

/// Makes a key a stored one, for one claim of its cluster. That commits each turn, and then frees the key; see
/// stored_cell.hpp. Both functions may be called under the lock of the key.
class key_committer : public interface {
 public:
  /// The timer waits for `ring_stored_key`, because commits are scarce.
  virtual void note_due_timer(const key_timer& timer) = 0;
  /// `changed` may be null. Without `holds_key`, no timer was due.
  virtual void end_timer(const error& problem, key_state* changed, bool holds_key) = 0;

  output_gate gate;
  bool is_pipelined = false;
};

/// What most keys without `save` never need.
struct key_extras : transient {
  std::optional<std::string> bytes;
  std::uint64_t version = 0;                 // counts the changes of the state
  std::shared_ptr<key_committer> committer;  // of a stored key
  duration busy_time{0};
  const key_message* borrower =
      nullptr;  // the message that holds the key without a request; see `in_place_run`
  key_timers timers;
  watch_list watches;
  // See `key_permits::pause`. It is `time_point::max()` from the moment at which the key is to move until its first pause.
  time_point deadline_of_move = {};
  start_reason next_start = start_reason::restarted;  // for its next object, if it has bytes
  std::uint32_t deferred_calls = 0;                   // whose replies it keeps
};

/// The place of a key in the schedule of its timers and its idle time.
struct key_alarm : scheduled_item {
  entity_cell* cell = nullptr;
  time_point due = time_point::max();  // under the lock of the cell
};

/// Who has a key. It handles one message at a time.
///
///   idle -> ready -> running -> idle or ready again
///                       +-> held -> likewise
///                             +-> committing -> likewise
///   whenever it is free and paused: parked -> running -> likewise, or parked again
enum class key_phase : std::uint8_t {
  idle,   // Its mailbox is empty.
  ready,  // It is listed in a `ready_keys`.
  running,  // One thread has claimed it, and alone may use its `worker` without the lock. See also `residents`.
  held,        // `holder` has its state, or a lane has borrowed it.
  committing,  // It is stored, and its cluster has it.
  parked       // see `key_supervisor`
};

/// One key in memory, and the client that its handles point at. Its state is unsaved (`worker`), saved (also `bytes`) or
/// stored (also a `committer`). It stays in the `key_directory` while it has a handle, a
/// state, a message or a watch, so the handle of a named key outlasts its lives.
///
/// Any thread may call its functions as a client. `lock` guards the members that follow it. It is never held while code of
/// the program runs, or while the last reference to this cell is released.
class entity_cell final : public hosted_client, public std::enable_shared_from_this<entity_cell> {
 public:
  entity_cell(local_keys& keys, std::string&& its_name, std::uint32_t its_hash,
              bool was_spawned = false) noexcept;
  ~entity_cell() override;

  [[nodiscard]] error post(any_value&& message, const shared_attributes& attributes,
                           send_mode mode) override;
  [[nodiscard]] error post_moved(void* message, const value_operations& operations,
                                 const shared_attributes& attributes) override;
  [[nodiscard]] bool try_post(void* sent, const value_operations& operations,
                              bool sender_waits) override;
  void send_awaited(planned_call& call, task_frame& frame,
                    std::shared_ptr<suspension::state>& wait) override;
  [[nodiscard]] std::shared_ptr<service_client> client_of_key(
      std::optional<std::string>&& key) const override;
  [[nodiscard]] std::shared_ptr<service_client> by_routing_key() const override;
  [[nodiscard]] std::string_view key_name() const override { return name; }
  [[nodiscard]] error watch_key(const std::shared_ptr<service_client>& watcher,
                                const any_value& notice) override;
  void unwatch_key(const std::shared_ptr<service_client>& watcher) override;
  [[nodiscard]] std::shared_ptr<entity_cell> key_in_memory() override { return shared_from_this(); }
  [[nodiscard]] std::shared_ptr<service_client> shared_self() override {
    return shared_from_this();
  }
  [[nodiscard]] std::shared_ptr<service_client> spawn(spawn_order& order) override;
  [[nodiscard]] service_address address() const override;
  void count_rejection() override;
  [[nodiscard]] std::shared_ptr<lost_messages> losses() const override;

  [[nodiscard]] local_keys& keys() const noexcept;

  // These need the lock.
  [[nodiscard]] bool is_busy() const noexcept { return phase != key_phase::idle; }
  [[nodiscard]] bool has_bytes() const noexcept { return extras && extras->bytes; }
  /// Then it is alive until its cluster clears it, also without a state.
  [[nodiscard]] bool is_stored() const noexcept { return extras && extras->committer; }
  [[nodiscard]] bool has_timers() const noexcept { return extras && !extras->timers.empty(); }
  /// Otherwise only handles keep the cell.
  [[nodiscard]] bool exists() const noexcept {
    return is_alive || is_busy() || (extras && !extras->watches.empty());
  }
  /// It is about to end for good, so it begins no handler.
  [[nodiscard]] bool is_ending() const noexcept { return is_paused && !life->will_start; }
  key_extras& more() { return *(extras ? extras : extras = std::make_unique<key_extras>()); }
  key_life& own_life() { return *(life ? life : life = std::make_unique<key_life>(*this)); }
  void pin() {
    if (!self) self = shared_from_this();
  }

  const std::uint32_t hash;
  std::uint32_t open_gate =
      0;  // the generation of the `key_gate` that has let it pass; under the lock

  [[no_unique_address]] mutable cell_mutex lock;
  const bool is_spawned;  // It has one life.
  key_phase phase = key_phase::idle;
  // A bit for each `ready_queue` that has it, also if it is no longer ready.
  std::uint8_t listed_in = 0;
  bool is_alive = false;        // It counts for `max_keys`, and may begin messages.
  bool is_new = false;          // It stems from `new_key` or `spawn`, and has had no message.
  bool is_cleared : 1 = false;  // while it was running; that thread drops its state
  bool is_paused : 1 = false;   // see `key_supervisor`
  bool is_closed : 1 = false;   // It was spawned, and takes no more messages.
  bool may_have_streamed : 1 = false;  // sends of streams that wait in its mailbox
  bool awaits_timer = false;           // Its mailbox has the message for one, or will get it.
  detail::mailbox mailbox;
  std::shared_ptr<service_client>
      self;  // while it exists or is listed; it does not change while the key is running
  std::shared_ptr<void> worker;
  key_request* holder = nullptr;
  std::unique_ptr<key_extras> extras;
  time_point used;  // the end of its latest turn
  usual_time turn_time;
  // Up to 48 bytes at the end share a cache line with the count of references to the next cell, which another thread may
  // run. So no usual message uses what follows. Only the first two need the lock.
  std::unique_ptr<key_life> life;
  std::unique_ptr<key_alarm> alarm;
  entity_cell* next_in_bucket = nullptr;  // belongs to the directory
  const std::string name;

 private:
  [[nodiscard]] error try_send(outgoing_request& request, key_callback& done) override;
};

}  // namespace troupe::detail
