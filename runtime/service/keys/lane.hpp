#pragma once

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
  /// These two are for items that have left a ready queue. The first may take further ones from its loop, and returns one
  /// that is not its own.
  [[nodiscard]] ready_item run(ready_key key);
  void resume(lane_turn& resumed);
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

  /// What has ended a series of sends.
  struct series_end {
    ready_item foreign = {};
    entity_cell* unusual = nullptr;  // It is running and locked, unless `send` has run for it.
    key_message* send = nullptr;
    handler_turn::outcome reached = handler_turn::outcome::succeeded;
  };

  [[nodiscard]] ready_item run_series(entity_cell& first);
  [[nodiscard]] series_end run_plain_sends(entity_cell* cell, std::uint32_t& left);
  [[nodiscard]] bool is_plain_send(const entity_cell& cell, key_message* first) const;
  [[nodiscard]] bool ends_row(const entity_cell& cell, int in_row) const;
  [[nodiscard]] bool is_own_key(ready_item item) const;
  void finish_series(const series_end& end);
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
  void run_quick_call(entity_cell& cell, quick_call& call, bool has_timers);
  void end_quick_call(entity_cell& cell, quick_call& call, any_value&& response, time_point start);
  [[nodiscard]] key_fate run_next_message(entity_cell& cell);
  [[nodiscard]] owned_message take_message(entity_cell& cell);

  [[nodiscard]] key_fate end_quick_send(entity_cell& cell, ended_send send);
  [[nodiscard]] bool suspends(const void* content) const;
  [[nodiscard]] key_fate run_message(entity_cell& cell, owned_message message, bool has_timers);
  [[nodiscard]] bool may_skip_clock(const key_message& message, bool is_suspending);
  [[nodiscard]] key_fate run_timed_message(entity_cell& cell, owned_message message,
                                           bool is_suspending);
  [[nodiscard]] std::shared_ptr<key_request> timed_record_of(
      entity_cell& cell, owned_message message, time_point start,
      std::vector<tracing::span>&& spans) const;
  [[nodiscard]] bool may_begin(key_message& message, time_point now) const;
  [[nodiscard]] bool may_suspend(time_point now) const;
  [[nodiscard]] key_fate end_send(entity_cell& cell, ended_send send, time_point start,
                                  bool is_timed, std::vector<tracing::span> spans);
  [[nodiscard]] key_fate hand_over_send(entity_cell& cell, ended_send send, time_point start,
                                        std::vector<tracing::span> spans);
  void run_call(entity_cell& cell, key_request& call, time_point start, bool is_timed,
                bool has_timers);
  void end_call(key_request& call, attempt_outcome&& outcome, time_point start, bool is_timed);

  void run_turn(const std::shared_ptr<key_request>& request, time_point start, bool is_suspending);
  [[nodiscard]] bool is_screened() const noexcept {
    return seam_ != nullptr || (setup_->screen && setup_->screen->is_active());
  }
  void start_screened(lane_turn& begun, const std::shared_ptr<key_request>& request,
                      time_point now);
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
  const bool start_suspends_ = keys_.setup().worker().start_suspends;
  const bool saves_ = keys_.setup().saves();
  const bool runs_in_place_ = !saves_ && !options_.is_blocking;
  // An idle time needs the clock.
  const bool has_quick_sends_ =
      options_.max_open == SIZE_MAX && keys_.setup().options.idle_time <= duration{0};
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
  bool skips_sends_ = false;   // likewise, with `has_quick_sends_`
  bool runs_series_ = false;   // likewise, without `save`
  bool checks_sends_ = false;  // A plain send may suspend, or need a span.
  bool is_sample_ = false;     // The present message is timed by chance.
};

}  // namespace troupe::detail
