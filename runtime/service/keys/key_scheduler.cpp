#include "runtime/service/keys/key_scheduler.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::detail {
namespace {

// Beyond this many, the keys of a hot lane go to the shared queue, where its siblings find them.
constexpr std::size_t max_own_keys = 256;
// A hot lane takes as many from the shared queue as it has run of its own since, so that neither starves the other.
constexpr std::uint64_t keys_in_refill = 32;

}  // namespace

key_scheduler::key_scheduler(const std::vector<std::string>& worker_paths,
                             std::shared_ptr<watchdog> watch,
                             std::shared_ptr<key_activity> activity)
    : slots_(worker_paths.size()), watch_(std::move(watch)), activity_(std::move(activity)) {
  for (std::size_t index = 0; index < width_; ++index) {
    slots_[index].scheduler = this;
    slots_[index].path = worker_paths[index];
  }
}

inline bool key_scheduler::is_idle(const lane_slot& slot) noexcept {
  return slot.worker && !slot.is_awake.load(std::memory_order_relaxed) &&
         !slot.is_aside.load(std::memory_order_relaxed) && slot.worker->is_free;
}

inline void key_scheduler::wake(lane_slot& slot, lock& hold) {
  if (!slot.is_awake.load(std::memory_order_relaxed) &&
      !slot.is_hot.load(std::memory_order_relaxed))
    activity_->add();
  slot.is_awake.store(true, std::memory_order_relaxed);
  slot.worker->wake(&hold);
}

inline void key_scheduler::set_asleep(lane_slot& slot) {
  if (slot.is_awake.load(std::memory_order_relaxed) && !slot.is_hot.load(std::memory_order_relaxed))
    activity_->remove();
  slot.is_awake.store(false, std::memory_order_relaxed);
}

// The ticks begin under the lock, so that no hot lane is without them.
[[gnu::noinline]] void key_scheduler::set_hot(lane_slot& slot) {
  if (slot.is_hot) return;
  if (!slot.is_awake) activity_->add();
  slot.tick_time = std::chrono::steady_clock::now();
  slot.pops_at_tick = slot.pops - 1;  // The next tick may come at once.
  slot.is_hot = true;
  if (hot_lanes_++ == 0) watch_->start_ticks(shared_from_this());
}

void key_scheduler::set_cold(lane_slot& slot) {
  if (!slot.is_hot) return;
  slot.is_hot = false;
  slot.load = 0;
  --hot_lanes_;
  if (!slot.is_awake) activity_->remove();
  const std::lock_guard hold(shared_lock_);
  slot.own.move_to(shared_, SIZE_MAX);
}

bool key_scheduler::add_near(ready_key key, lane_slot* near) {
  if (near == nullptr || hot_lanes_.load(std::memory_order_relaxed) == 0) [[unlikely]]
    return false;
  // What a child sets off, such as the work of its parent, is a part of its tree.
  if (near->has_tree.load(std::memory_order_relaxed) && key.queue == ready_queue::sends &&
      add_child(*key.cell, near)) [[unlikely]]
    return true;
  if (near->own.size() >= max_own_keys) [[unlikely]]
    return false;
  near->lock.lock();
  if (!near->is_hot.load(std::memory_order_relaxed) ||
      !near->is_awake.load(std::memory_order_relaxed))
    return add_and_wake(key, *near);
  near->own.push(key);
  near->lock.unlock();
  return true;
}

[[gnu::noinline]] bool key_scheduler::add_child(key_cell& cell, lane_slot* near) {
  if (near == nullptr || near != slot_of_thread) return false;
  const std::lock_guard hold(near->lock);
  const bool fits = near->is_hot && near->is_awake && near->own.children() < max_own_keys;
  if (fits) {
    near->own.push_child(cell);
    near->has_children.store(true, std::memory_order_relaxed);
  }
  near->has_tree.store(fits, std::memory_order_relaxed);
  return fits;
}

// An idle lane beside a hot one becomes hot too. Otherwise the keys of its thread would return to that sibling.
[[gnu::hot, gnu::flatten, gnu::noinline]] bool key_scheduler::add_and_wake(ready_key key,
                                                                           lane_slot& slot) {
  lock hold(slot.lock, std::adopt_lock);
  if (!slot.is_hot.load(std::memory_order_relaxed)) {
    if (!is_idle(slot)) return false;
    set_hot(slot);
  }
  slot.own.push(key);
  wake(slot, hold);
  return true;
}

[[gnu::noinline]] bool key_scheduler::add_shared(ready_key key) {
  const std::lock_guard hold(shared_lock_);
  shared_.push(key);
  return shared_.size() == 1;
}

// A lane falls asleep under its lock, and only if the shared queue is empty then.
[[gnu::noinline]] bool key_scheduler::wake_idle_lane() {
  for (lane_slot& slot : slots_) {
    lock hold(slot.lock);
    if (!is_idle(slot)) continue;
    wake(slot, hold);
    return true;
  }
  for (lane_slot& slot : slots_) {
    lock hold(slot.lock);
    if (slot.worker && !slot.is_awake) wake(slot, hold);
  }
  return false;
}

ready_key key_scheduler::take_shared(ready_queue queue) {
  const std::lock_guard hold(shared_lock_);
  return shared_.pop(queue);
}

void key_scheduler::for_each_key_with_calls(const std::function<void(key_cell&)>& visit) {
  const std::lock_guard hold(shared_lock_);
  for (key_cell* const cell : shared_.keys_with_calls()) visit(*cell);
}

void key_scheduler::attach(lane_slot& slot, std::shared_ptr<worker_queue> worker) {
  const std::lock_guard hold(slot.lock);
  if (!slot.worker) ++lanes_;
  set_cold(slot);
  set_asleep(slot);
  slot.is_aside = false;
  slot.worker.swap(worker);
}

void key_scheduler::detach(lane_slot& slot, const worker_queue& worker) {
  const std::lock_guard hold(slot.lock);
  if (slot.worker.get() != &worker) return;
  --lanes_;
  set_cold(slot);
  set_asleep(slot);
  slot.worker.reset();
}

bool key_scheduler::is_attached(lane_slot& slot, const worker_queue& worker) {
  const std::lock_guard hold(slot.lock);
  return slot.worker.get() == &worker;
}

ready_key key_scheduler::next(lane_slot& slot) {
  slot.lock.lock();
  const std::uint64_t pops = slot.pops.load(std::memory_order_relaxed) + 1;
  slot.pops.store(pops, std::memory_order_relaxed);
  if (slot.own.size() == 0 && shared_.size() == 0 && slot.is_hot.load(std::memory_order_relaxed)) {
    slot.is_awake.store(false, std::memory_order_relaxed);
    slot.lock.unlock();
    return {};
  }
  if (slot.own.size() == 0 ||
      (shared_.size() > 0 && pops % (shared_.calls() > 0 ? 2 : keys_in_refill) == 0)) [[unlikely]]
    return next_shared(slot);
  const ready_key key = slot.own.pop();
  slot.lock.unlock();
  return key;
}

// Whoever leaves keys there wakes the next lane, since this one may be held by its handler.
[[gnu::noinline]] ready_key key_scheduler::next_shared(lane_slot& slot) {
  lock hold(slot.lock, std::adopt_lock);
  if (shared_.size() == 0 && slot.own.size() == 0) {
    set_asleep(slot);
    return {};
  }
  std::unique_lock shared_hold(shared_lock_);
  ready_key key = shared_.pop();
  if (slot.is_hot && slot.own.size() < max_own_keys)
    shared_.move_to(slot.own, std::min<std::size_t>(keys_in_refill - 1, shared_.size() / width_));
  const bool has_more = shared_.size() > 0;
  shared_hold.unlock();
  if (key.cell == nullptr) key = slot.own.pop();
  if (key.cell == nullptr) set_asleep(slot);
  hold.unlock();
  if (has_more && width_ > 1) wake_idle_lane();
  return key;
}

void key_scheduler::give_up(lane_slot& slot) {
  const std::lock_guard hold(slot.lock);
  set_cold(slot);
  set_asleep(slot);
}

void key_scheduler::step_aside(lane_slot& slot) {
  lock hold(slot.lock);
  slot.is_aside.store(true, std::memory_order_relaxed);
  const bool was_counted_on = slot.is_awake.load(std::memory_order_relaxed) && shared_.size() > 0;
  hold.unlock();
  if (was_counted_on && width_ > 1) wake_idle_lane();
}

void key_scheduler::heat(lane_slot& slot) {
  const std::lock_guard hold(slot.lock);
  if (slot.worker) set_hot(slot);
}

// The lane takes a turn in any case, to report what it has done.
void key_scheduler::cool(lane_slot& slot) {
  lock hold(slot.lock);
  if (!slot.is_hot) return;
  slot.is_awake = true;
  set_cold(slot);
  wake(slot, hold);
  if (shared_.size() > 0) wake_idle_lane();
}

[[gnu::noinline]] void key_scheduler::share(lane_slot& slot) {
  const auto sibling = std::ranges::find_if(
      slots_, [](const lane_slot& other) { return !other.is_awake && !other.is_aside; });
  if (sibling != slots_.end()) move_keys(slot, *sibling, (slot.own.size() + 1) / 2);
}

void key_scheduler::balance(lane_slot& slot) {
  const auto load_of = [](const lane_slot& other) -> std::size_t {
    if (other.is_hot) return other.load.load(std::memory_order_relaxed);
    return other.is_awake || other.is_aside ? SIZE_MAX : 0;
  };
  lane_slot& sibling = *std::ranges::min_element(slots_, {}, load_of);
  const std::size_t own = slot.own.size();
  const std::size_t surplus = (own - std::min(own, load_of(sibling))) / 2;
  if (surplus == 0 || &sibling == &slot) return;
  const waking_idle_threads elsewhere;  // Otherwise this thread would run the sibling too.
  sibling.load.fetch_add(surplus, std::memory_order_relaxed);
  slot.load.store(own - surplus, std::memory_order_relaxed);
  move_keys(slot, sibling, surplus);
}

void key_scheduler::move_keys(lane_slot& from, lane_slot& to, std::size_t count) {
  ready_keys moved;
  {
    const std::lock_guard hold(from.lock);
    from.own.move_to(moved, count);
    if (moved.size() == 0) return;
    activity_->add();
  }
  lock hold(to.lock);
  if (to.is_hot || is_idle(to)) {
    set_hot(to);
    moved.move_to(to.own, SIZE_MAX);
    wake(to, hold);
  } else {
    hold.unlock();
    while (moved.size() > 0) std::ignore = add_shared(moved.pop());
    wake_idle_lane();
  }
  activity_->remove();
}

bool key_scheduler::tick(time_point now) {
  for (lane_slot& slot : slots_) {
    if (!slot.is_hot) continue;
    slot.tick_time = now;
    if (slot.has_children) {
      const std::lock_guard hold(slot.lock);
      slot.own.age_children();
      slot.has_children = slot.has_tree = false;
    }
    if (const std::uint64_t pops = slot.pops; slot.pops_at_tick.exchange(pops) == pops) cool(slot);
  }
  return hot_lanes_ > 0;
}

}  // namespace troupe::detail
