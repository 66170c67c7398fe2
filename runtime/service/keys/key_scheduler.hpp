#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "runtime/node/watchdog.hpp"
#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/keys/key_activity.hpp"
#include "runtime/service/keys/ready_keys.hpp"
#include "runtime/service/policies/success_tally.hpp"
#include "runtime/service/worker/worker_queue.hpp"

namespace troupe::detail {

class key_scheduler;

/// What the scheduler knows of one worker, over all its incarnations. Senders lock it, since they cannot wait for a message.
struct alignas(2 * cache_line_bytes) lane_slot {
  biased_lock lock;  // It guards all down to `own`. The atomics may be read without it.
  std::atomic<bool> is_awake = false;  // It will look at the queues before it sleeps.
  std::atomic<bool> is_hot = false;
  std::atomic<bool> is_aside = false;      // see `worker_lane::step_aside`
  std::atomic<bool> has_tree = false;      // Its handlers have made keys since the latest tick.
  std::atomic<bool> has_children = false;  // `own` may have some.
  std::atomic<std::uint64_t> pops = 0;
  std::shared_ptr<worker_queue> worker;  // null while none runs
  ready_keys own;                        // empty unless it is hot

  // A tick writes these two without the lock, which would lose its owner.
  std::atomic<time_point> tick_time = time_point{};  // while it is hot
  std::atomic<std::uint64_t> pops_at_tick = 0;

  // Its worker writes these two, for those who call its keys.
  std::atomic<bool> samples = false;  // While it is hot, it times only some of its messages.
  std::atomic<time_point> measured_time = time_point{};
  std::atomic<std::size_t> load =
      0;  // the most keys in `own` at which a run began, in the latest period

  [[nodiscard]] time_point latest_time() const noexcept {
    return std::max(tick_time.load(std::memory_order_relaxed),
                    measured_time.load(std::memory_order_relaxed));
  }

  const key_scheduler* scheduler = nullptr;
  std::string path;
  actor_slot handle;  // as its supervisor has published it
  const std::shared_ptr<success_tally> successes = std::make_shared<success_tally>();
};

/// The slot whose worker runs on this thread.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
inline constinit thread_local lane_slot* slot_of_thread = nullptr;

/// Brings the ready keys of one service to its lanes (docs/decisions/0083-the-key-is-the-light-actor.md).
///
/// A key waits in one shared queue, from which any idle lane takes it at once. That is fair for slow handlers, and too
/// costly for quick ones. So a lane that handles many quick messages becomes *hot*: it gets a queue of its own for the keys
/// that are made ready on its thread, and wakes no sibling for them. The watchdog ticks for it each millisecond.
/// After each tick it evens out its keys with a sibling. If it has stood still, they all go to the shared queue, and it is cold again.
///
/// Thread-safe. A function that takes a slot is for its worker, unless it says otherwise. The lock of a slot is taken before
/// the shared one, and never with that of another slot.
class key_scheduler final : public ticked_work, public std::enable_shared_from_this<key_scheduler> {
 public:
  /// Without a watchdog, no lane becomes hot.
  key_scheduler(const std::vector<std::string>& worker_paths, std::shared_ptr<watchdog> watch,
                std::shared_ptr<key_activity> activity);

  [[nodiscard]] std::vector<lane_slot>& slots() noexcept { return slots_; }
  [[nodiscard]] const ready_keys& shared() const noexcept { return shared_; }
  [[nodiscard]] bool has_lanes() const noexcept {
    return lanes_.load(std::memory_order_relaxed) > 0;
  }

  /// The slot for the keys that the calling thread makes ready. It is null unless that is a thread of the pool.
  [[nodiscard]] lane_slot* slot_near(std::size_t thread) noexcept {
    if (slot_of_thread != nullptr && slot_of_thread->scheduler == this) return slot_of_thread;
    if (thread < width_) return &slots_[thread];
    return thread == SIZE_MAX || width_ == 0 ? nullptr : &slots_[thread % width_];
  }
  /// For any thread. Returns false unless that lane is hot, and has taken the key. `near` may be null.
  [[nodiscard]] bool add_near(ready_key key, lane_slot* near);
  /// The same for the first send to a key that this lane has made. See `ready_keys::push_child`.
  [[nodiscard]] static bool add_child(key_cell& cell, lane_slot* near);
  /// For any thread. After true it is the only key there, and the caller must see to it that somebody takes it.
  [[nodiscard]] bool add_shared(ready_key key);
  /// Returns false if no lane was idle. Those that are busy then look at the shared queue afterwards.
  bool wake_idle_lane();
  [[nodiscard]] ready_key take_shared(ready_queue queue);
  /// Calls `visit` under the shared lock.
  void for_each_key_with_calls(const std::function<void(key_cell&)>& visit);

  void attach(lane_slot& slot, std::shared_ptr<worker_queue> worker);
  /// Has no effect if another incarnation has the slot. Its keys go to the shared queue, as with `give_up`.
  void detach(lane_slot& slot, const worker_queue& worker);
  [[nodiscard]] static bool is_attached(lane_slot& slot, const worker_queue& worker);
  /// Returns no key if there is none. The lane is then asleep.
  [[nodiscard]] ready_key next(lane_slot& slot);
  /// The lane sleeps although keys may be ready. The caller must see to it that somebody takes them.
  void give_up(lane_slot& slot);
  void step_aside(lane_slot& slot);
  [[nodiscard]] bool can_heat() const noexcept { return watch_ != nullptr; }
  void heat(lane_slot& slot);
  /// For any thread.
  void cool(lane_slot& slot);
  /// Gives half of its keys to an idle sibling, if there is one. It is for handlers that outlast a wake-up.
  void share(lane_slot& slot);
  /// Evens out its keys with the sibling that has the fewest. A hot lane calls it once in each tick.
  void balance(lane_slot& slot);

  bool tick(time_point now) override;

 private:
  using lock = std::unique_lock<biased_lock>;

  void move_keys(lane_slot& from, lane_slot& to, std::size_t count);
  // These need the lock of the slot. The first two and `wake` release it.
  [[nodiscard]] bool add_and_wake(ready_key key, lane_slot& slot);
  [[nodiscard]] ready_key next_shared(lane_slot& slot);
  [[nodiscard]] static bool is_idle(const lane_slot& slot) noexcept;
  void wake(lane_slot& slot, lock& hold);
  void set_hot(lane_slot& slot);
  void set_cold(lane_slot& slot);
  void set_asleep(lane_slot& slot);

  std::vector<lane_slot> slots_;
  const std::size_t width_ = slots_.size();
  const std::shared_ptr<watchdog> watch_;
  const std::shared_ptr<key_activity> activity_;
  std::atomic<std::uint32_t> lanes_ = 0;
  std::atomic<std::uint32_t> hot_lanes_ = 0;
  alignas(cache_line_bytes) spin_lock shared_lock_;
  ready_keys shared_;
};

}  // namespace troupe::detail
