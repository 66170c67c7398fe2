#pragma once

#include <troupe/task_frame.hpp>

#include <chrono>
#include <cstdint>
#include <memory>

#include "runtime/service/keys/mailbox.hpp"

namespace troupe::detail {

class lane_turn;
class loop;
struct key_request;
struct keyed_request;

/// A call or a turn without a record gets one once it has been open for so long.
inline constexpr duration max_unrecorded_time = std::chrono::milliseconds(5);

/// A call that an entity awaits on a hot loop. It waits among the sends, and has no record unless it fails or takes long.
/// Until then nothing watches its deadline, sheds it, or looks for a cycle.
///
/// The turn of its caller owns it, and outlives its response.
struct quick_call : key_message, transient {
  /// Returns false, and leaves its arguments as they are, if the call needs a record from the start. `near` runs the caller,
  /// and `wait` is empty.
  [[nodiscard]] static bool send(entity_cell& cell, planned_call& plan, task_frame& frame,
                                 loop& near, std::shared_ptr<suspension::state>& wait);
  quick_call(task_frame& frame, lane_turn& its_caller) noexcept;

  /// One of these is called exactly once, on any thread. The object may be gone when it returns.
  void respond(any_result&& response);
  /// For a value that nobody else has. `free_loop` is that of this thread if it runs no further handler before its next step,
  /// and else null.
  void succeed(any_value&& response, loop* free_loop);

  any_value request;
  small_value room_of_request;
  small_value room_of_response;
  suspension::state wait;
  call_origin origin;
  time_point sent;
  time_point deadline;
  std::shared_ptr<entity_cell> cell;
  lane_turn* caller;

  // The lock of the cell guards these three. Only the caller writes `waiter`.
  bool is_in_mailbox = false;
  std::weak_ptr<key_request> record;            // that has replaced it there
  std::shared_ptr<const keyed_request> waiter;  // null until the caller has reviewed it

  // These belong to the caller.
  std::shared_ptr<suspension::state>* wait_of_frame =
      nullptr;  // It points at `wait`, and owns nothing.
  quick_call* next_of_caller = nullptr;
  quick_call* previous_of_caller = nullptr;
  std::uint64_t timer = 0;
};

}  // namespace troupe::detail
