#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/keys/loop_group.hpp"
#include "runtime/service/keys/turn_registry.hpp"
#include "runtime/service/policies/success_tally.hpp"

namespace troupe::detail {

struct lane_setup;

/// What one class has at one loop, over all incarnations of its worker with that number.
struct alignas(2 * cache_line_bytes) lane_slot {
  std::atomic<lane*> entered = nullptr;  // Only a loop of the pool writes it; see `loop::entered_`.
  std::atomic<std::size_t> suspended = 0;  // requests that it has begun without the router
  std::string path;
  actor_slot handle;  // as its supervisor has published it
  const std::shared_ptr<success_tally> successes = std::make_shared<success_tally>();

  // The lock of the group guards these two.
  std::shared_ptr<const lane_setup> setup;  // of the latest worker, while the class has any
  bool has_worker = false;
};

/// The ready entities and turns of one class that no loop has taken. They wait here unless a hot loop has made them ready.
/// That is fair for slow handlers, and lets the router see what waits.
///
/// Thread-safe. It outlives its class for as long as the program keeps a context.
class key_scheduler final : public std::enable_shared_from_this<key_scheduler> {
 public:
  key_scheduler(const std::vector<std::string>& worker_paths, std::shared_ptr<loop_group> group,
                local_keys& keys);

  [[nodiscard]] static key_scheduler& of(ready_item item) noexcept;
  /// For an item that a loop cannot run.
  static void put_back(ready_item item);

  [[nodiscard]] loop_group& group() const noexcept { return *group_; }
  [[nodiscard]] std::vector<lane_slot>& slots() noexcept { return slots_; }
  [[nodiscard]] lane_slot& slot(std::size_t index) noexcept { return slots_[index]; }
  [[nodiscard]] const lane_slot& slot(std::size_t index) const noexcept { return slots_[index]; }
  [[nodiscard]] turn_registry& turns() noexcept { return turns_; }
  /// Null once the class is gone, and before it has had a worker.
  [[nodiscard]] std::shared_ptr<local_keys> keys() const { return weak_keys_.lock(); }
  [[nodiscard]] const ready_keys& shared() const noexcept { return shared_; }
  /// Whether enough of its workers run for loops to begin its messages.
  [[nodiscard]] bool has_lanes() const noexcept { return has_lanes_; }
  [[nodiscard]] std::size_t suspended() const noexcept;

  /// The loop for what the calling thread makes ready. It is null unless that is hot, and may run this class.
  [[nodiscard]] loop* near() const noexcept {
    return hot_loop_of_thread.group == quick_group_.load(std::memory_order_relaxed)
               ? hot_loop_of_thread.own
               : nullptr;
  }
  /// Whether its lanes time only some of its calls.
  [[nodiscard]] bool samples() const noexcept { return samples_.load(std::memory_order_relaxed); }
  /// Whether they run a `quick_call` without a record.
  [[nodiscard]] bool takes_quick_calls() const noexcept {
    return takes_quick_calls_.load(std::memory_order_relaxed);
  }
  /// For its lanes. The handlers of a slow class must not wait behind each other while a loop is idle.
  void publish_pace(bool is_slow, bool samples, bool takes_quick_calls) noexcept;

  /// After true it is the only entity here, and the caller must see to it that somebody takes it.
  [[nodiscard]] bool add_shared(ready_key key);
  void add(lane_turn& resumed);
  /// Returns false if no loop was idle.
  bool offer_keys();
  [[nodiscard]] ready_key take_shared(ready_queue queue);
  /// Calls `visit` under the lock of the group.
  void for_each_key_with_calls(const std::function<void(entity_cell&)>& visit);

  void attach(lane_slot& slot, std::shared_ptr<const lane_setup> setup);
  /// Has no effect if another incarnation has the slot. With the last worker, all open turns end.
  void detach(lane_slot& slot, const lane_setup& setup);
  [[nodiscard]] std::shared_ptr<const lane_setup> setup_of(const lane_slot& slot) const;

 private:
  friend loop_group;

  // These need the lock of the group.
  [[nodiscard]] bool has_offer() const noexcept {
    return !resumed_.empty() || (offers_keys_ && shared_.size() > 0);
  }
  /// `to_route` gets the class if its entities need permits.
  [[nodiscard]] ready_item take_offered(ready_ring& ring, std::size_t more,
                                        std::shared_ptr<local_keys>& to_route);
  void count_workers();

  void add_shared(lane_turn& resumed);

  std::atomic<const loop_group*> quick_group_;  // `group_`, unless the class is slow
  std::atomic<bool> samples_ = false;
  std::atomic<bool> takes_quick_calls_ = false;
  std::atomic<bool> has_lanes_ = false;
  const std::shared_ptr<loop_group> group_;
  local_keys* const keys_;  // It is valid while an entity waits here.
  std::weak_ptr<local_keys> weak_keys_;
  std::once_flag first_attachment_;
  std::vector<lane_slot> slots_;
  turn_registry turns_;

  // The lock of the group guards the rest.
  alignas(cache_line_bytes) ready_keys shared_;
  std::deque<lane_turn*> resumed_;
  bool has_workers_ = false;
  bool is_offered_ = false;
  bool offers_keys_ = false;
  bool prefers_turn_ = false;
};

}  // namespace troupe::detail
