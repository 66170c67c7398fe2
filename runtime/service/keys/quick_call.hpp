#pragma once

#include <troupe/task_frame.hpp>

#include <chrono>
#include <cstdint>
#include <memory>

#include "runtime/service/keys/mailbox.hpp"

namespace troupe::detail {

class lane_turn;
struct key_request;
struct keyed_request;

/// A call or a turn without a record gets one once it has been open for so long.
inline constexpr duration max_unrecorded_time = std::chrono::milliseconds(5);

/// A call that an entity awaits on a hot loop. It waits among the sends, and has no record unless it fails or takes long.
/// Until then nothing watches its deadline, sheds it, or looks for a cycle.
///
/// The turn of its caller owns it, and outlives its response.
struct quick_call : key_message {
  /// Returns null, and leaves the plan as it is, if the call needs a record from the start. `now` may be a tick ago.
  [[nodiscard]] static std::shared_ptr<suspension::state> send(entity_cell& cell,
                                                               planned_call& plan,
                                                               task_frame& frame, time_point now);
  quick_call(task_frame& frame, shared_attributes&& its_attributes, lane_turn& its_caller) noexcept;

  /// Is called exactly once, on any thread. The object may be gone when it returns.
  void respond(any_result&& response);

  any_value request;
  suspension::state wait;
  call_origin origin;
  time_point sent;
  time_point deadline;
  std::shared_ptr<entity_cell> cell;
  lane_turn* caller;

  // The lock of the cell guards these three. Only the caller writes `waiter`.
  bool is_in_mailbox = true;
  std::weak_ptr<key_request> record;            // that has replaced it there
  std::shared_ptr<const keyed_request> waiter;  // null until the caller has reviewed it

  // These belong to the caller.
  std::uint32_t index = 0;
  std::uint64_t timer = 0;
};

}  // namespace troupe::detail
