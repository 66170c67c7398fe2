#pragma once

#include <stop_token>
#include <vector>

#include "messages/span.hpp"
#include "messages/timer_schedule.hpp"
#include "runtime/service/keys/key_life.hpp"
#include "runtime/service/keys/key_runner.hpp"
#include "runtime/service/keys/mailbox.hpp"

namespace troupe::detail {

class entity_cell;
struct permit_window;
struct quick_call;

using key_callback = std::move_only_function<void(any_result)>;

/// The record of a call. A send gets one only for what a lane cannot finish in one step: a handler that responds later, a
/// state to save, a span, a seam, a permit or a failure. See `key_requests`.
struct key_request : keyed_request, mailbox_call, scheduled_item {
  /// Who must bring about its response. Each change has one winner.
  ///
  ///   in_transit -> waiting -> in_transit -> running -> in_transit -> answered -> ended
  ///                                 +-----------+-----------+------> routed
  enum class stage : std::uint8_t {
    in_transit,  // The thread that has it will hand it on in a moment.
    waiting,     // in its mailbox; it enters and leaves this stage under the lock of its key
    running,     // A lane has begun it.
    routed,      // The router has it.
    answered,    // `response` waits for its turn among the callbacks.
    ended
  };
  /// Without `save` there is only one worker, so the key is free when both its handler and its request have ended.
  /// Whichever ends last frees it:
  ///
  ///   not_begun -> begun -> handled -> responded       or       not_begun -> begun -> responded -> handled
  ///   not_begun -> responded: the handler never begins
  enum class progress : std::uint8_t { not_begun, begun, handled, responded };
  /// Calls to a quick, hot lane are timed by chance. The others are `sent` at the latest time that the lane knows.
  enum class timing : std::uint8_t { exact, sample, none };
  using cancellation = std::stop_callback<std::function<void()>>;

  key_request(message_kind its_kind, const log_context& its_ids,
              const shared_attributes& its_attributes) noexcept
      : mailbox_call(its_kind, its_ids, its_attributes) {}
  ~key_request();
  key_request(const key_request&) = delete;
  key_request& operator=(const key_request&) = delete;

  /// For a call that is timed after all. A wait that is shorter than the error of `sent` does not count.
  void correct_start(time_point now, duration max_error) noexcept {
    if (timed == timing::none && now - start < max_error) start = now;
  }

  std::shared_ptr<entity_cell> cell;
  std::shared_ptr<key_request> self;  // until its caller has the response
  call_origin origin;
  time_point start;  // of its turn: from then on it has waited only for a worker

  // For calls.
  key_callback done;  // empty if `is_awaited`
  any_value response;
  std::shared_ptr<const keyed_request> awaiting;  // the request of a key that waits for it
  const quick_call* quick = nullptr;              // that it is the record of, until its response
  std::unique_ptr<cancellation> on_cancel;

  // See `turn_output`.
  std::shared_ptr<output_gate> gate;
  std::uint64_t uncommitted_version = 0;
  start_reason next_start = start_reason::created;  // for an object that its turn makes

  // For an attempt that a lane has begun.
  const std::string* worker = nullptr;             // its path
  std::atomic<std::size_t>* counted_in = nullptr;  // see `lane_slot::suspended`
  time_point attempt_start;
  std::vector<tracing::span> spans;
  std::unique_ptr<key_end> failure;  // of a key without `save`; its runner sets it before `handled`

  // The lock of `key_permits` guards these three.
  permit_window* window = nullptr;
  std::uint32_t rejections = 0;
  bool is_active = true;  // see `permit_window`

  // These three belong to `request_deadlines`.
  key_request* next_recent = nullptr;
  key_request* previous_recent = nullptr;
  std::uint32_t deadline_part = UINT32_MAX;

  timing timed = timing::exact;
  bool is_awaited = false;  // It is an `awaited_request`.
  // The lock of its key guards these four.
  bool is_outlived = false;  // by its handler, which still holds the key
  bool blocks_mailbox =
      false;  // Messages wait for that handler, so it counts in `local_keys::activity`.
  // It counts in `key_extras::deferred_calls`, and perhaps at the client of the router.
  bool is_kept_by_key = false;
  bool is_kept_at_router = false;

  bool is_item = false;
  bool took_key = false;      // Otherwise it waits, or its lane runs it in place.
  bool is_stored = false;     // The key that it took is.
  bool is_open_work = false;  // It counts in `local_keys::activity`.
  std::atomic<stage> reached = stage::in_transit;
  std::atomic<progress> handler = progress::not_begun;
  std::atomic<bool> has_awaited_key = false;
};

/// A call for which a coroutine waits. The record is also the state of that wait, so the response needs no callback.
struct awaited_request : key_request {
  awaited_request(message_kind its_kind, const log_context& its_ids, task_frame& frame) noexcept
      : key_request(its_kind, its_ids, nullptr), wait(frame) {
    is_awaited = true;
  }

  suspension::state wait;
  std::shared_ptr<worker_scope> scope;  // of the coroutine, until the response
  std::uint64_t open_request_key = 0;
  bool may_own_response = false;
};

[[nodiscard]] inline key_request& request_of(const keyed_request& request) noexcept {
  // Only its envelope is constant.
  return const_cast<key_request&>(static_cast<const key_request&>(request));
}

}  // namespace troupe::detail
