#pragma once

#include <troupe/ids.hpp>
#include <troupe/interface.hpp>
#include <troupe/log.hpp>
#include <troupe/spare_memory.hpp>
#include <troupe/support/thread_stripe.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "runtime/service/keys/lane_timing.hpp"
#include "runtime/service/keys/ready_ring.hpp"
#include "runtime/service/keys/residents.hpp"
#include "runtime/service/worker/worker_lane.hpp"
#include "runtime/shared/spin_lock.hpp"

namespace troupe::detail {

class key_scheduler;
class lane;
class local_keys;
class loop;
class loop_group;
struct quick_call;

/// The hot loop that this thread runs, if there is one.
struct hot_loop {
  const loop_group* group = nullptr;
  loop* own = nullptr;
};
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
[[gnu::tls_model("local-dynamic")]] inline constinit thread_local hot_loop hot_loop_of_thread;

// Troupe's libraries are static, so these are in the same module, and a function finds all of them with one lookup.
// NOLINTBEGIN(cppcoreguidelines-avoid-non-const-global-variables, readability-redundant-declaration): it adds the model
[[gnu::tls_model("local-dynamic")]] extern constinit thread_local running_call* call_of_thread;
[[gnu::tls_model("local-dynamic")]] extern constinit thread_local spare_blocks blocks_of_thread;
// NOLINTEND(cppcoreguidelines-avoid-non-const-global-variables, readability-redundant-declaration): it adds the model

/// Runs the ready entities and turns of all classes of its group, one at a time. docs/design/entities.md describes it.
///
/// A *cold* loop takes each item from the queue of its class, and reads the clock for each message. After a burst it is *hot*:
/// what its handlers make ready goes to its own ring, its busiest entities become `residents`, and the watchdog's ticks tell it
/// the time. If it stands still for a tick, the watchdog returns its items and residents to their classes.
///
/// One thread at a time runs it. Only that thread calls its functions, unless they say otherwise.
// NOLINTNEXTLINE(clang-analyzer-optin.performance.Padding): what threads write has its own cache line
class alignas(2 * cache_line_bytes) loop : public interface {
 public:
  /// What a loop may do before other actors get its thread.
  static constexpr int full_budget = worker_lane::turn_budget;
  static constexpr int cost_of_message = full_budget / 256;

  /// Runs items until none is ready or the budget is used up. Returns false if the loop has fallen asleep; another thread
  /// may then have woken it and run it already.
  [[nodiscard]] bool run(int& budget);

  // For senders, while it is hot. After false, the item must go to the queue of its class.
  [[nodiscard]] bool add(ready_key key) noexcept {
    return (has_tree_ && key.queue == ready_queue::sends && add_child(*key.cell)) ||
           ring_.push(ready_item(key));
  }
  [[nodiscard]] bool add(lane_turn& resumed) noexcept { return ring_.push(ready_item(resumed)); }
  /// After true, `add_in_room` may take the place of `add` once.
  [[nodiscard]] bool has_room() const noexcept {
    return !has_tree_ && ring_.size() < ready_ring::capacity;
  }
  void add_in_room(ready_key key) noexcept { ring_.push_in_room(ready_item(key)); }
  /// For the first send to an entity that a handler has just made. The newest child runs first, and so does what it sets
  /// off until the next tick. So a tree of entities stays small and in the cache.
  [[nodiscard]] bool add_child(entity_cell& cell) noexcept;
  [[nodiscard]] std::size_t backlog() const noexcept {
    return ring_.size() + child_count_.load(std::memory_order_relaxed);
  }
  void note_busy_receiver() noexcept { ++busy_receivers_; }

  /// Null unless `send_to` may take the place of the mailbox.
  [[nodiscard]] residence* find_resident(const cell_mutex& cell) const noexcept {
    return residents_->find_open(cell);
  }
  /// After false, the message must go to the mailbox. The watchdog may rescue a resident once a tick has gone unnoticed for a
  /// period, so a message that has come after the tick must not stay behind.
  [[nodiscard]] bool send_to(residence& home, key_message& message) noexcept {
    busy_receivers_ += home.messages > 0 ? 1 : 0;
    residents_->push(home, message);
    std::atomic_signal_fence(std::memory_order_seq_cst);
    return !has_ticked() || !residents_->withdraw_last();
  }

  // For lanes.
  /// Only while it is hot.
  [[nodiscard]] residents& own_residents() const noexcept { return *residents_; }
  /// Null unless this lane could go on with a turn of the class as the next step.
  [[nodiscard]] lane* lane_for_next_step(key_scheduler& its_class) const noexcept;
  /// The turn that has sent the call is running from now on, and takes the response as that step.
  void go_on_with(lane& runner, quick_call& answered) noexcept {
    next_lane_ = &runner;
    answered_ = &answered;
  }
  /// The latest time that it knows. While it is hot, that may be a tick ago.
  [[nodiscard]] time_point now() const noexcept { return now_; }
  void set_now(time_point time) noexcept { now_ = time; }
  [[nodiscard]] bool is_hot() const noexcept { return runs_hot_; }
  /// Whether there has been a tick since this run began, or the order to cool.
  [[nodiscard]] bool has_ticked() const noexcept {
    return tick_time_.load(std::memory_order_relaxed) != tick_;
  }
  [[nodiscard]] bool has_budget() const noexcept { return budget_ > 0; }
  void count_quick_sends(std::uint32_t count) noexcept { messages_ += count; }
  void count_message() noexcept {
    budget_ -= cost_of_message;
    ++messages_;
  }
  void end_run() noexcept { budget_ = 0; }
  /// Counts the sends that have found their receivers busy. It begins anew with each period.
  [[nodiscard]] std::uint32_t busy_receivers() const noexcept { return busy_receivers_; }
  /// For a handler that has ended at `now`. `spent` is the time that it stands for.
  void record(duration time_of_step, duration spent);
  [[nodiscard]] bool has_other_work() const noexcept {
    return backlog() > 0 || has_offers_->load(std::memory_order_relaxed);
  }
  /// Precedes a handler that outlasts a wake-up: an idle sibling gets half of the ring.
  void share();
  [[nodiscard]] std::size_t index() const noexcept { return index_; }

 protected:
  loop(loop_group& group, std::size_t index);

  /// Sees to it that `run` is called. For any thread, without a lock.
  virtual void wake() = 0;
  /// Whether it would run at once. For any thread, under the lock of the group.
  [[nodiscard]] virtual bool is_available() const noexcept { return true; }
  /// From now on it runs only this lane, which its owner keeps alive.
  void dedicate(lane& only);
  [[nodiscard]] const std::atomic<bool>& awake_flag() const noexcept { return is_awake_; }

 private:
  friend loop_group;

  struct entered_lane {
    lane* own = nullptr;
    std::shared_ptr<local_keys> keys;
  };

  void begin_run();
  void begin_period();
  void leave_lanes();
  void balance();
  /// Removes the item that is to run next, if there is one.
  [[nodiscard]] ready_item next();
  [[nodiscard]] ready_item next_with_shared();
  [[nodiscard]] ready_item pop_own();
  [[nodiscard]] entity_cell* pop_child();
  void run_item(ready_item item);
  void run_residents();
  void take_responses();
  /// Its ready items, and the messages of its residents. For any thread.
  [[nodiscard]] std::size_t load() const noexcept;
  /// Returns null if the class has no lane here. It then has the item again.
  [[nodiscard]] lane* enter(ready_item item, key_scheduler& its_class);
  void keep_or_return(ready_item item);
  /// Removes so many of its items, or all. For any thread if it has siblings.
  [[nodiscard]] std::vector<ready_item> take_items(std::size_t count);

  loop_group* const group_;
  const std::size_t index_;
  const bool is_alone_;
  const std::atomic<bool>* const has_offers_;
  lane* only_lane_ = nullptr;
  std::vector<entered_lane> entered_;     // those that it has run in this period
  std::unique_ptr<residents> residents_;  // null until it has been hot
  quick_call* answered_ = nullptr;
  lane* next_lane_ = nullptr;
  time_point now_;
  time_point tick_;  // the latest that it has seen
  int budget_ = 0;
  bool runs_hot_ = false;
  bool has_tree_ = false;  // Its handlers have made entities in this period.
  // Of this period, which is from one tick to the next.
  std::uint32_t messages_ = 0;
  std::uint32_t busy_receivers_ = 0;
  bool is_first_period_ = true;
  lane_timing timing_;

  // It writes these, and others read them.
  std::atomic<std::uint64_t> steps_ = 0;
  std::atomic<std::uint64_t> runs_ = 0;  // It is odd during `run`.
  std::atomic<residents*> shown_residents_ = nullptr;
  std::atomic<std::size_t> child_count_ = 0;
  spin_lock child_lock_;  // No other lock is taken under it.
  std::vector<entity_cell*> children_;

  // They are written under the lock of the group. The atomics may be read without it.
  std::atomic<time_point> tick_time_ = time_point{};
  std::atomic<bool> is_hot_ = false;
  std::atomic<bool> is_awake_ = false;  // It will look at all queues before it sleeps.
  std::atomic<bool> has_inbox_ = false;
  bool is_being_rescued_ = false;  // It admits no new resident meanwhile, since it stays cold.
  bool is_ticked_ = false;         // It is hot, or has not yet noticed that it is cold.
  bool is_counted_ = false;        // as work for which a stop of the node waits
  std::uint64_t steps_at_tick_ = 0;
  std::vector<ready_item> inbox_;  // from siblings

  ready_ring ring_;
};

}  // namespace troupe::detail
