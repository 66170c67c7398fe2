#pragma once

#include <troupe/ids.hpp>

#include <memory>
#include <vector>

#include "messages/timer_schedule.hpp"
#include "runtime/service/keys/linked_list.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

class lane_turn;

/// The place of a `lane_turn` in its registry, whose lock guards it.
struct registered_turn : scheduled_item {
  lane_turn* owner = nullptr;
  registered_turn* next = nullptr;
  registered_turn* previous = nullptr;
};

/// Knows each `lane_turn` of one class, so that all can be ended, and when their next timers are due. A turn that is used
/// again stays listed, so no message pays for that.
///
/// Thread-safe. Only the lock of a turn is taken under its own.
class turn_registry {
 public:
  /// Returns false if the registry is closed. `remove` must follow in any case.
  [[nodiscard]] bool add(registered_turn& added);
  void remove(registered_turn& removed) noexcept;
  void open();
  /// Closes each turn. It runs code of the program.
  void close();

  /// `time_point::max()` stands for none.
  void set_due(registered_turn& sleeper, time_point due);
  /// Lets those turns run their timers that have a due one.
  void ring(time_point now);
  [[nodiscard]] time_point next_due();
  /// Has those turns make records that have lacked one since before `time`. Returns whether others still lack one.
  [[nodiscard]] bool review(time_point time);

 private:
  spin_lock lock_;
  bool is_open_ = false;
  linked_list<registered_turn, &registered_turn::next, &registered_turn::previous> all_;
  timer_schedule<registered_turn> schedule_;
};

}  // namespace troupe::detail
