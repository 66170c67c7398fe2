#pragma once

#include <span>

#include "runtime/routing/call_spans.hpp"
#include "runtime/service/keys/in_place_run.hpp"
#include "runtime/service/keys/lane_turn.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

/// What one loop has of one class. It runs the messages of that class without the router, times some of them, and counts.
///
/// Only its loop calls it.
class alignas(2 * cache_line_bytes) lane {
 public:
  /// `worker` is null for a loop of the pool. Otherwise it runs this lane, and must outlive `close`.
  lane(local_keys& keys, loop& owner, std::shared_ptr<const lane_setup> setup,
       handler_runner* worker);

  [[nodiscard]] const lane_setup* setup() const noexcept { return setup_.get(); }
  /// Precedes each run of its loop.
  void refresh();
  /// These two are for items that have left a ready queue.
  void run(ready_key key);
  void resume(lane_turn& resumed);
  /// See `loop::go_on_with`.
  void resume(quick_call& answered);
  /// Runs sends of its residents from the head of their queue on, and counts `left` down. Returns `residents::next`.
  [[nodiscard]] residents::entry* run_resident_sends(residents::entry& first, std::size_t& left);
  /// Runs a call, or a send whose handler may suspend. Returns false for any other message.
  [[nodiscard]] bool run_resident_alone(residents::entry& next);
  void report_successes();

  // For a turn without a record that it runs.
  /// For a success. Returns false if that was so slow that it needs a record.
  [[nodiscard]] bool count_unrecorded(const call_context& context, time_point start, bool is_timed);
  /// The entity gets the timers, and is free.
  void leave_key(entity_cell& cell, key_timers& timers);

  // For a lane of a worker.
  /// Follows each pause for simulated time.
  void end_pause();
  void close();

 private:
  class running_handler;
  /// What has become of a running entity. If it is `kept`, the lane has it still.
  enum class key_fate : std::uint8_t { kept, passed_on };

  /// A send that has run in place. Its entity is not locked.
  struct ended_send {
    owned_message message;
    handler_turn::outcome reached = handler_turn::outcome::succeeded;
    bool keeps_key = true;
  };

  /// For a running entity that is locked. After true it is a resident, and unlocked.
  [[nodiscard]] bool try_admit(entity_cell& cell);
  void admit(entity_cell& cell);
  [[nodiscard]] bool may_reside(const entity_cell& cell) const;
  /// These two say whether a content may run on a resident. Only the second runs code of the program.
  [[nodiscard]] bool suits_resident(const key_message& message, const void* content) const;
  [[nodiscard]] bool passes_checks(const void* content, time_point deadline, time_point now) const;
  /// The send of a resident that has ended a series.
  struct unusual_send {
    residents::entry* entry = nullptr;
    bool has_run = false;
    handler_turn::outcome reached = handler_turn::outcome::succeeded;
    std::uint64_t span = 0;  // see `call_spans::begin_brief`
  };
  /// Needs an `in_place_run::series`. Returns whether the content has had a quick success. Otherwise it sets `unusual`,
  /// unless its handler may suspend.
  template <bool Checks>
  [[nodiscard]] bool run_content(residents::entry& next, const void* content, bool is_timed,
                                 unusual_send& unusual);
  [[nodiscard]] bool check_content(residents::entry& next, const void* content, std::uint64_t& span,
                                   unusual_send& unusual);
  // `left` counts down the quick successes.
  /// Returns whether the whole `send_run` has ended.
  template <bool Checks>
  [[nodiscard]] bool run_contents(residents::entry& next, std::size_t& left, unusual_send& unusual);
  template <bool Checks>
  [[nodiscard]] residents::entry* run_series(residents::entry* next, std::size_t& left,
                                             unusual_send& unusual);
  void run_resident_call(residents::entry& next);
  void run_resident_turn(residents::entry& next);
  void run_resident_sample(residents::entry& next);
  void end_resident_send(const unusual_send& send, time_point start, bool is_timed);
  void evict(residence& home) { loop_.own_residents().evict(home, loop_.now()); }
  /// Takes a message that has run out of the queue. The entity is evicted if its mailbox has the next one.
  void clear(residents::entry& ended);
  /// Runs messages of a running entity that is locked, and leaves it.
  void run_claimed(entity_cell& cell);

  // These need the lock of a running entity. It is held again after `kept`.
  template <bool Saves>
  void run_key(entity_cell& cell);
  template <bool Saves>
  [[nodiscard]] bool is_quick_send(const entity_cell& cell, key_message& first);
  template <bool Saves>
  [[nodiscard]] key_fate run_quick_send(entity_cell& cell);
  [[nodiscard]] bool needs_no_record(const entity_cell& cell, key_message& first);
  [[nodiscard]] key_fate run_unrecorded(entity_cell& cell);
  /// Without the lock.
  void start_unrecorded(entity_cell& cell, key_message& message, time_point start, bool is_timed);
  void run_quick_call(entity_cell& cell, quick_call& call);
  /// Returns false if it has ended the call.
  [[nodiscard]] bool count_timed_call(entity_cell& cell, quick_call& call, any_value& response,
                                      time_point start, bool is_timed);
  void end_quick_call(entity_cell& cell, quick_call& call, any_value&& response, time_point start);
  [[nodiscard]] key_fate run_next_message(entity_cell& cell);
  void return_streamed(entity_cell& cell) const;
  [[nodiscard]] owned_message take_message(entity_cell& cell);

  [[nodiscard]] key_fate end_quick_send(entity_cell& cell, ended_send send);
  [[nodiscard]] bool suspends(const void* content) const;
  [[nodiscard]] key_fate run_message(entity_cell& cell, owned_message message);
  [[nodiscard]] bool may_skip_clock(const key_message& message, bool is_suspending);
  [[nodiscard]] key_fate run_timed_message(entity_cell& cell, owned_message message,
                                           bool is_suspending);
  [[nodiscard]] std::shared_ptr<key_request> timed_record_of(
      entity_cell& cell, owned_message message, time_point start,
      std::vector<tracing::span>&& spans) const;
  [[nodiscard]] bool passes_checks(key_message& message, time_point now) const;
  [[nodiscard]] bool may_begin(key_message& message, time_point now) const;
  [[nodiscard]] bool may_suspend(time_point now) const;
  [[nodiscard]] key_fate end_send(entity_cell& cell, ended_send send, time_point start,
                                  bool is_timed, std::vector<tracing::span> spans);
  [[nodiscard]] key_fate hand_over_send(entity_cell& cell, ended_send send, time_point start,
                                        std::vector<tracing::span> spans);
  void run_call(entity_cell& cell, key_request& call, time_point start, bool is_timed);
  /// Returns false if the call needs a `turn`. After true the entity is locked, and `run_borrowed_call` must follow.
  [[nodiscard]] bool try_borrow_for(entity_cell& cell, const key_request& call, time_point start);
  [[nodiscard]] key_fate run_borrowed_call(entity_cell& cell, key_request& call, time_point start);
  [[nodiscard]] key_fate fail_borrowed_call(key_request& call, const caf::error& reason,
                                            bool keeps_key);
  void end_call(key_request& call, attempt_outcome&& outcome, time_point start, bool is_timed);

  void run_turn(const std::shared_ptr<key_request>& request, time_point start, bool is_suspending);
  [[nodiscard]] bool is_screened() const noexcept {
    return seam_ != nullptr || (setup_->screen && setup_->screen->is_active());
  }
  void start_screened(lane_turn& begun, const std::shared_ptr<key_request>& request,
                      time_point now);
  void go_on(lane_turn& resumed, quick_call* answered);
  /// Handles the current exception.
  void crash(lane_turn& resumed);
  [[nodiscard]] time_point begin_step();
  /// Follows code of the program. Without `is_timed`, `start` may be up to a tick too early.
  void settle(lane_turn& turn_that_ran, time_point start, bool is_timed, bool is_later_work);
  void note_end_of_step(time_point start, bool is_timed, bool is_later_work);
  void respond(lane_turn& ended, bool knows_time);
  void complete(key_request& request, attempt_outcome&& outcome, time_point now);
  void hand_over(key_request& request, attempt_outcome&& outcome);

  /// These three return the time.
  time_point read_clock();
  [[nodiscard]] time_point begin_measuring();
  time_point measure(time_point start);
  void count_success(duration elapsed, bool is_sample, bool is_background);
  [[nodiscard]] bool owes_time() const { return seam_ != nullptr && seam_->owes_time(); }
  [[nodiscard]] bool routes() const noexcept { return !is_closed_ && !options_.is_blocking; }
  [[nodiscard]] compute_gate& gate() noexcept {
    return worker_ != nullptr ? setup_->queue->gate : own_gate_;
  }

  local_keys& keys_;
  loop& loop_;
  lane_slot& slot_;
  const std::shared_ptr<const lane_setup> setup_;
  const lane_options options_ = setup_->options;
  handler_runner* worker_;
  worker_seam* seam_;  // may be null
  dispatcher& calls_ = *keys_.parts().runners->parts().calls;
  success_tally& successes_ = *slot_.successes;
  const std::shared_ptr<worker_activity> activity_;
  const duration send_time_ = keys_.parts().runners->send_time();
  const suspension_test suspends_;  // null if no handler does
  const std::span<const interceptors::request_check* const> checks_;
  const bool start_suspends_ = keys_.setup().worker().start_suspends;
  const bool saves_ = keys_.setup().saves();
  const bool runs_in_place_ = !saves_ && !options_.is_blocking;
  // An idle time needs the clock.
  const bool has_quick_sends_ =
      options_.max_open == SIZE_MAX && keys_.setup().options.idle_time <= duration{0};
  const bool may_have_residents_ =
      has_quick_sends_ && runs_in_place_ && keys_.setup().takes_sends_in_bulk();
  turn_pool turns_{keys_.setup().runners, setup_, keys_.scheduler()};
  in_place_run in_place_{keys_, turns_, *setup_};
  routing::call_spans spans_{options_.spans, keys_.parts().chain.get()};
  lane_timing timing_;
  compute_gate own_gate_;
  std::vector<std::pair<std::shared_ptr<key_request>, attempt_outcome>> paused_;  // see `end_pause`
  std::vector<lane_turn*> paused_turns_;
  std::uint64_t reported_background_ = 0;
  std::uint64_t reported_of_callers_ = 0;
  std::uint32_t earlier_busy_receivers_ = 0;  // of its loop, when that message began
  duration run_time_{0};                      // of the latest message that was timed
  bool has_run_time_ = false;                 // It is that of the present message.
  bool is_closed_ = false;
  // Its loop is hot, it is quick, it needs no permits, and nothing needs the time of each message.
  bool samples_ = false;
  bool defers_records_ =
      false;  // Its loop is hot, it has no `save`, and nothing needs to see each message.
  bool skips_sends_ = false;     // likewise, with `has_quick_sends_`
  bool runs_residents_ = false;  // likewise, with `may_have_residents_`
  bool checks_sends_ = false;    // A plain send may suspend, need a span, or fail a check.
  bool is_sample_ = false;       // The present message is timed by chance.
};

}  // namespace troupe::detail
