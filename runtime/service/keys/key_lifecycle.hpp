#pragma once

#include <array>

#include "runtime/service/keys/key_effects.hpp"
#include "runtime/service/keys/key_setup.hpp"
#include "runtime/service/keys/split_count.hpp"

namespace troupe::detail {

/// The keys of one service from their beginning to their end: their states and timers. It knows no messages.
///
/// Any thread may call it. A function that takes a cell needs the lock of that, and the others need none.
class key_lifecycle {
 public:
  /// See `split_count` for `threads`. `system` is that of their pool.
  key_lifecycle(std::string service, const key_setup& setup, service_host& host, const void* system,
                std::size_t threads);

  [[nodiscard]] const std::string& service() const noexcept { return service_; }
  [[nodiscard]] std::size_t alive() const noexcept { return alive_.value(); }

  [[nodiscard]] bool has_room() const noexcept { return alive_.is_below(setup_.options.max_keys); }
  [[nodiscard]] error no_room() const;
  /// Whether such a message may begin a key that is not alive.
  [[nodiscard]] bool may_begin(const entity_cell& cell, message_kind kind) const noexcept {
    return kind != message_kind::notice && !(cell.is_cleared || cell.is_paused || cell.is_closed) &&
           has_room();
  }
  [[nodiscard]] error reason_not_to_begin(message_kind kind) const;
  void begin(entity_cell& cell) noexcept;
  /// The worker leaves with the state, so one that fails or is late is never used again. What is saved stays here too.
  void lend(entity_cell& cell, key_state& state);
  /// For one message to a running key with saved bytes. Returns its worker. If that takes too long, the alarm of the key takes it
  /// back from a send, and the deadline from a call.
  [[nodiscard]] std::shared_ptr<void> lend_to_lane(entity_cell& cell, const key_message& message,
                                                   time_point now, key_effects& effects);
  /// When the alarm of a key has rung. After true, the key is free.
  [[nodiscard]] bool ends_late_borrow(entity_cell& cell, time_point now, key_effects& effects);
  /// Exchanges the two states. The key ends if it is erased. It ends for `loss` if that has a problem, or if it has no state.
  void store(entity_cell& cell, key_state& state, const key_end& loss, key_effects& effects);
  /// The object of the key ends. Unless `key_supervisor` pauses the key, this is `release`.
  void end(entity_cell& cell, const key_end& reason, key_effects& effects);
  /// The key loses all but its messages, and its watchers are notified.
  void release(entity_cell& cell, const key_end& reason, key_effects& effects);
  /// The same before a restart, which links and the watchers of a spawned actor do not notice.
  void forget_object(entity_cell& cell, const key_end& reason, key_effects& effects);
  /// For an idle key: sets its alarm, or ends it and lets go of the cell.
  void rest(entity_cell& cell, key_effects& effects);

  /// The earliest timer of the key if it is due, and else null.
  [[nodiscard]] key_timers::value_type* due_timer(entity_cell& cell) const;
  /// After a failure of that timer. Returns false if it is a lost message.
  [[nodiscard]] bool retry_timer(entity_cell& cell, const error& problem, time_point now) const;
  void set_alarm(entity_cell& cell, time_point due, key_effects& effects);
  /// Takes a bounded number of keys whose alarms are due out of the schedule, the earliest first.
  [[nodiscard]] std::vector<std::shared_ptr<entity_cell>> take_due(time_point now);
  [[nodiscard]] time_point next_alarm() const;

 private:
  struct alignas(cache_line_bytes) alarm_shard {
    mutable spin_lock lock;  // is taken after that of a cell
    timer_schedule<key_alarm> schedule;
  };

  [[nodiscard]] alarm_shard& shard_of(const entity_cell& cell) noexcept {
    return alarms_[cell.hash % alarms_.size()];
  }
  void end_extras(entity_cell& cell, const key_end& reason, key_effects& effects);

  const std::string service_;
  const key_setup& setup_;
  service_host& host_;
  const void* const system_;
  split_count alive_;
  std::array<alarm_shard, 16>
      alarms_;  // An alarm may be early, so that most messages leave it alone.
};

}  // namespace troupe::detail
