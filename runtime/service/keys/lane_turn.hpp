#pragma once

#include <troupe/rng.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "runtime/service/calls/own_attempt.hpp"
#include "runtime/service/keys/key_scheduler.hpp"
#include "runtime/service/keys/lane_setup.hpp"
#include "runtime/service/keys/linked_list.hpp"
#include "runtime/service/keys/mailbox.hpp"
#include "runtime/service/keys/quick_call.hpp"
#include "runtime/service/keys/turn.hpp"
#include "runtime/service/worker/timer_table.hpp"

namespace troupe::detail {

class in_place_run;
class lane;

/// A turn that a lane has begun, and the scope of its handler. What is posted to that scope makes the turn ready, and any
/// loop of its class goes on with it. A lane uses it again unless the program has kept its context.
///
///   running -> waiting -> listed -> running -> ...        Whoever has it *running* may use all its members.
///
/// `lock_` guards those states and the posted functions, and no other lock is taken under it. The turn keeps itself alive
/// while it is open, listed or running, and while a `quick_call` of it has no response.
class lane_turn final : public turn {
 public:
  /// Returns one that is running.
  [[nodiscard]] static lane_turn& make(const key_runner_setup& runners,
                                       std::shared_ptr<const lane_setup> setup,
                                       std::shared_ptr<key_scheduler> scheduler,
                                       std::uint64_t seed);
  lane_turn(const key_runner_setup& runners, std::shared_ptr<const lane_setup> setup,
            std::shared_ptr<key_scheduler> scheduler, std::uint64_t seed);
  ~lane_turn() override;
  lane_turn(const lane_turn&) = delete;
  lane_turn& operator=(const lane_turn&) = delete;

  // For any thread.
  [[nodiscard]] key_scheduler& scheduler() const noexcept { return *scheduler_; }
  /// For one that has left a ready queue. After true it is running.
  [[nodiscard]] bool claim();
  /// In place of `claim`, if its class has no worker.
  void drop_listing();
  /// Its class has lost its last worker. The turn ends as soon as it does not run, and takes no more functions.
  void shut();
  static void post_timers(std::shared_ptr<lane_turn> sleeper);
  /// See `quick_call::respond`.
  void post_response(quick_call& call, loop* free_loop);
  /// Since when it or one of its calls has been open without a record, or `time_point::max()`.
  [[nodiscard]] time_point unrecorded_since();
  /// All of those get a record.
  static void post_review(std::shared_ptr<lane_turn> slow);

  // For whoever has it running. `start` and `run_next` pass on the exceptions of the program.
  void start(const std::shared_ptr<key_request>& taken);
  /// See `begin_unrecorded`. It takes over the message, and counts in `lane_slot::suspended`.
  void start_unrecorded(entity_cell& cell, key_message& message, lane_slot& slot, time_point start,
                        time_point deadline_of_send, bool is_timed);
  void make_record() override;
  /// Follows the sending of the call.
  void add_call(std::unique_ptr<quick_call> call);
  [[nodiscard]] bool has_unrecorded() const noexcept {
    return unrecorded_since_.load(std::memory_order_relaxed) != time_point::max();
  }
  [[nodiscard]] bool has_next() const noexcept { return next_ < taken_count_; }
  void run_next();
  /// See `loop::go_on_with`.
  void run_response(quick_call& answered);
  /// May precede `start`.
  void take_over(const std::shared_ptr<key_request>& taken) { unanswered_ = taken; }
  /// It ends, and responds with this in place of its handler.
  void crash(caf::error reason);
  [[nodiscard]] bool has_outcome() const noexcept { return outcome_.has_value(); }
  [[nodiscard]] attempt_outcome& outcome_of_request() { return outcome_.value(); }
  /// Follows `outcome_of_request`.
  void forget_request() noexcept {
    outcome_.reset();
    unanswered_.reset();
  }
  /// Null once it has responded.
  [[nodiscard]] const std::shared_ptr<key_request>& unanswered() const noexcept {
    return unanswered_;
  }
  /// Stops running. Returns true instead if the turn has ended, and is ready for another request of a lane with this setup.
  [[nodiscard]] bool leave(const lane_setup* reused_by);
  /// Whether nobody but the turn itself has its context.
  [[nodiscard]] bool is_unshared() const noexcept;
  using turn::reset;

  fatal_mark mark;         // of its request
  lane* runner = nullptr;  // that has it running
  in_place_run* borrower =
      nullptr;  // gets `release` and `fetch_timers`, if the turn is only the context of that

 private:
  class own_scope final : public task_scope {
   public:
    own_scope(lane_turn& owner, const lane_setup& setup, std::uint64_t seed);

    [[nodiscard]] time_point now() const override { return host_->now(); }
    [[nodiscard]] service_host& host() const override { return *host_; }
    void simulate_cost(duration cost) override { host_->simulate_cost(cost); }
    void post(std::uint64_t open_request_key, std::function<void()> function) override;
    void post_to(std::uint64_t open_request_key, void (*function)(void*),
                 std::shared_ptr<void>&& argument) override;
    std::uint64_t start_timer(timer_order order) override;
    void cancel_timer(std::uint64_t id) override;

   private:
    lane_turn* owner_;
    service_host* host_;
  };
  struct posted {
    void (*call)(void*) = nullptr;
    std::shared_ptr<void> argument;
  };
  /// A request without a record.
  struct unrecorded_request {
    key_message* message = nullptr;  // null if there is none
    lane_slot* slot = nullptr;
    time_point start;
    bool is_timed = false;
  };
  class running_code;
  using lock = std::unique_lock<spin_lock>;

  void on_suspension() override { context().set_open_request_key(1); }
  void respond(any_result&& returned) override;
  void on_end() override;
  [[nodiscard]] bool finish_unrecorded(any_result& returned) override;
  /// Releases the lock.
  void add_posted(posted&& function, lock& hold);
  template <class Code>
  void run_code(const Code& code);
  void run_marked(const std::function<void()>& code) const;
  void take_response(quick_call& call);
  /// For one that was reviewed, or has failed.
  void count_response(const quick_call& call);
  void post_response_later(quick_call& call, lock& hold);
  void review();
  void watch_call(quick_call& call, duration pause);
  void note_recorded() noexcept;
  void release() override;
  void fetch_timers() override;
  void run_timers();
  void end_sleeps();
  void publish_next_timer();
  [[nodiscard]] bool leave_otherwise(lock& hold);
  void abandon();

  const std::shared_ptr<const lane_setup> setup_;
  const std::shared_ptr<key_scheduler> scheduler_;
  own_scope scope_;
  running_call call_;
  std::shared_ptr<key_request> unanswered_;
  std::optional<attempt_outcome> outcome_;
  std::vector<posted> taken_;
  std::size_t taken_count_ = 0;
  std::size_t next_ = 0;                 // in `taken_`
  std::unique_ptr<timer_table> sleeps_;  // null until it needs one
  registered_turn entry_;
  unrecorded_request unrecorded_;
  // It owns them until it has taken their responses.
  linked_list<quick_call, &quick_call::next_of_caller, &quick_call::previous_of_caller> calls_;
  std::uint32_t unreviewed_calls_ = 0;
  std::uint32_t sent_calls_ = 0;
  std::atomic<time_point> unrecorded_since_ = time_point::max();

  spin_lock lock_;
  bool is_running_ = true;
  bool is_listed_ = false;
  bool is_shut_ = false;
  std::uint32_t answered_calls_ = 0;
  std::vector<posted> added_;
  std::shared_ptr<turn> self_;
};

/// The turns that one lane can use again.
class turn_pool {
 public:
  turn_pool(const key_runner_setup& runners, std::shared_ptr<const lane_setup> setup,
            key_scheduler& scheduler)
      : runners_(&runners),
        setup_(std::move(setup)),
        scheduler_(&scheduler),
        seeds_(setup_->seed) {}
  ~turn_pool();
  turn_pool(const turn_pool&) = delete;
  turn_pool& operator=(const turn_pool&) = delete;

  /// Returns one that is running.
  [[nodiscard]] lane_turn& take();
  /// For one that the lane has had running.
  void leave(lane_turn& left);

 private:
  static constexpr std::size_t max_spare = 1024;

  const key_runner_setup* runners_;
  const std::shared_ptr<const lane_setup> setup_;
  key_scheduler* scheduler_;
  rng seeds_;
  std::vector<lane_turn*> spare_;
};

}  // namespace troupe::detail
