#include "runtime/service/keys/loop.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/service/keys/lane.hpp"
#include "runtime/service/keys/loop_group.hpp"

namespace troupe::detail {
namespace {

constexpr duration time_of_run = std::chrono::microseconds(200);
constexpr std::size_t max_children = 256;
constexpr std::uint64_t steps_between_shared = 8;
constexpr std::size_t items_in_refill = 32;
constexpr std::size_t min_resident_row = 8;
constexpr std::size_t max_resident_row = 64;
constexpr std::uint32_t min_messages_of_hot_period = 8;

// Quicker handlers gain less from another thread than their messages lose on the way there, unless their entities keep to
// small groups. Those hardly ever find each other busy.
constexpr duration min_time_to_split = std::chrono::nanoseconds(400);
constexpr std::uint32_t messages_for_one_busy_receiver = 32;

void evict_leavers(residents& own, time_point now) {
  if (own.has_changes()) [[unlikely]]
    own.evict_changed(now);
  if (own.is_full()) [[unlikely]]
    own.evict_all(now);
}

}  // namespace

loop::loop(loop_group& group, std::size_t index)
    : group_(&group),
      index_(index),
      is_alone_(group.width() == 1),
      has_offers_(&group.has_offers()) {
  children_.reserve(max_children);
}

void loop::dedicate(lane& only) {
  only_lane_ = &only;
  entered_.push_back({.own = &only, .keys = nullptr});
}

[[gnu::noinline]] bool loop::add_child(entity_cell& cell) noexcept {
  const optional_lock hold(child_lock_, !is_alone_);
  has_tree_ = children_.size() < max_children;
  if (has_tree_) children_.push_back(&cell);
  child_count_.store(children_.size(), std::memory_order_relaxed);
  return has_tree_;
}

[[gnu::noinline]] entity_cell* loop::pop_child() {
  const optional_lock hold(child_lock_, !is_alone_);
  if (children_.empty()) return nullptr;
  entity_cell* const child = children_.back();
  children_.pop_back();
  child_count_.store(children_.size(), std::memory_order_relaxed);
  return child;
}

inline ready_item loop::pop_own() {
  if (child_count_.load(std::memory_order_relaxed) > 0) [[unlikely]] {
    if (entity_cell* const child = pop_child()) return ready_item({child, ready_queue::sends});
  }
  return is_alone_ ? ring_.pop_alone() : ring_.pop();
}

inline ready_item loop::next() {
  const std::uint64_t step = steps_.load(std::memory_order_relaxed) + 1;
  steps_.store(step, std::memory_order_relaxed);
  if (step % steps_between_shared != 0) [[likely]] {
    if (const ready_item item = pop_own()) [[likely]]
      return item;
  }
  return next_with_shared();
}

// A hot loop takes many at once, so that the lock of the group is no cost of each.
[[gnu::noinline]] ready_item loop::next_with_shared() {
  if (has_inbox_.load(std::memory_order_relaxed)) {
    for (const ready_item item : group_->take_inbox(*this)) keep_or_return(item);
  }
  if (has_offers_->load(std::memory_order_relaxed)) {
    const bool refills = runs_hot_ && ring_.size() < items_in_refill;
    if (const ready_item item = group_->take(ring_, refills ? items_in_refill - 1 : 0)) return item;
  }
  return pop_own();
}

void loop::keep_or_return(ready_item item) {
  if (!runs_hot_ || !ring_.push(item)) key_scheduler::put_back(item);
}

inline void loop::run_item(ready_item item) {
  lane* own = only_lane_;
  if (own == nullptr) {
    key_scheduler& its_class = key_scheduler::of(item);
    own = its_class.slot(index_).entered.load(std::memory_order_relaxed);
    if (own == nullptr) [[unlikely]]
      own = enter(item, its_class);
    if (own == nullptr) [[unlikely]]
      return;
  }
  item.is_turn() ? own->resume(item.turn()) : own->run(item.key());
}

inline void loop::take_responses() {
  while (answered_ != nullptr) next_lane_->resume(*std::exchange(answered_, nullptr));
}

// While other work waits, each message that the residents have gets about one turn.
inline void loop::run_residents() {
  residents& own = *residents_;
  std::size_t left = has_other_work() ? std::clamp(own.size(), min_resident_row, max_resident_row)
                                      : 2 * max_resident_row;
  residents::entry* next = own.next();
  while (next != nullptr) {
    lane& runner = *next->home->runner;
    if (!runner.run_resident_alone(*next)) [[likely]] {
      next = runner.run_resident_sends(*next, left);
    } else {
      --left;
      if (answered_ != nullptr) own.pause();
      take_responses();
      next = own.next();
    }
    if (left == 0 || budget_ <= 0) [[unlikely]]
      return own.pause();
  }
}

lane* loop::lane_for_next_step(key_scheduler& its_class) const noexcept {
  if (answered_ != nullptr || its_class.near() != this) return nullptr;
  return only_lane_ != nullptr ? only_lane_
                               : its_class.slot(index_).entered.load(std::memory_order_relaxed);
}

std::size_t loop::load() const noexcept {
  const residents* const own = shown_residents_.load(std::memory_order_acquire);
  return backlog() + (own != nullptr ? std::min(own->size(), residents::capacity) : 0);
}

[[gnu::noinline]] lane* loop::enter(ready_item item, key_scheduler& its_class) {
  std::shared_ptr<local_keys> keys = its_class.keys();
  lane* const own = keys ? keys->lane_at(*this) : nullptr;
  if (own == nullptr) {
    count_message();
    key_scheduler::put_back(item);
    return nullptr;
  }
  entered_.push_back({.own = own, .keys = std::move(keys)});
  its_class.slot(index_).entered = own;
  own->refresh();
  return own;
}

[[gnu::hot, gnu::flatten]] bool loop::run(int& budget) {
  ++runs_;
  budget_ = budget - cost_of_message;
  begin_run();
  if (runs_hot_) hot_loop_of_thread = {.group = group_, .own = this};
  bool has_work = true;
  do {
    const ready_item item = next();
    if (item) run_item(item);
    has_work = static_cast<bool>(item);
    if (!runs_hot_) continue;
    take_responses();
    evict_leavers(*residents_, now_);
    if (residents_->size() == 0) continue;
    has_work = true;
    run_residents();
  } while (has_work && budget_ > 0);
  if (runs_hot_) residents_->evict_all(now_);
  hot_loop_of_thread = {};
  if (!runs_hot_) leave_lanes();
  budget = budget_;
  ++runs_;
  return has_work || !group_->try_sleep(*this);
}

[[gnu::noinline]] void loop::begin_run() {
  const time_point tick = tick_time_.load(std::memory_order_relaxed);
  const bool has_new_tick = std::exchange(tick_, tick) != tick;
  const bool was_hot = std::exchange(runs_hot_, is_hot_.load(std::memory_order_relaxed));
  if (runs_hot_) now_ = std::max(now_, tick);
  if (has_new_tick || was_hot != runs_hot_) {
    is_first_period_ = !was_hot;
    begin_period();
  }
  if (runs_hot_ && !residents_) {
    residents_ = std::make_unique<residents>(!is_alone_);
    shown_residents_.store(residents_.get(), std::memory_order_release);
  }
  for (const entered_lane& each : entered_) each.own->refresh();
}

void loop::begin_period() {
  if (!is_first_period_ && messages_ < min_messages_of_hot_period) runs_hot_ = false;
  has_tree_ = false;
  if (runs_hot_) {
    // They wait behind the others from now on, so that no line of children starves those.
    for (std::size_t count = child_count_.load(std::memory_order_relaxed); count > 0; --count) {
      if (entity_cell* const child = pop_child())
        keep_or_return(ready_item({child, ready_queue::sends}));
    }
    if (!is_alone_ && !is_first_period_) balance();
  } else {
    for (const ready_item item : take_items(SIZE_MAX)) key_scheduler::put_back(item);
  }
  messages_ = busy_receivers_ = 0;
  leave_lanes();
  if (!runs_hot_) group_->end_ticks(*this);
}

// The lanes report what they have done.
void loop::leave_lanes() {
  for (const entered_lane& each : entered_) each.own->report_successes();
  if (only_lane_ != nullptr) return;
  for (const entered_lane& each : entered_) each.keys->scheduler().slot(index_).entered = nullptr;
  entered_.clear();
}

void loop::balance() {
  const bool gains_by_threads = timing_.mean() >= min_time_to_split ||
                                busy_receivers_ < messages_ / messages_for_one_busy_receiver;
  gains_by_threads ? group_->spread(*this) : group_->gather(*this);
}

[[gnu::noinline]] void loop::share() {
  if (!runs_hot_ || is_alone_) return;
  residents_->evict_all(now_);
  if (backlog() > 0) group_->share(*this);
}

[[gnu::noinline]] void loop::record(duration time_of_step, duration spent) {
  timing_.record(time_of_step);
  budget_ -= static_cast<int>(std::min(spent, time_of_run) * full_budget / time_of_run);
  if (!runs_hot_ && group_->can_heat() && timing_.completes_burst(now_)) group_->heat(*this);
  if (has_ticked()) budget_ = 0;
}

std::vector<ready_item> loop::take_items(std::size_t count) {
  std::vector<ready_item> items;
  while (items.size() < count) {
    const ready_item item = ring_.pop();
    if (!item) break;
    items.push_back(item);
  }
  const std::scoped_lock hold(child_lock_);
  // The oldest children have the largest trees.
  const auto end = children_.begin() +
                   static_cast<std::ptrdiff_t>(std::min(children_.size(), count - items.size()));
  for (auto child = children_.begin(); child != end; ++child)
    items.emplace_back(ready_key{*child, ready_queue::sends});
  children_.erase(children_.begin(), end);
  child_count_.store(children_.size(), std::memory_order_relaxed);
  return items;
}

}  // namespace troupe::detail
