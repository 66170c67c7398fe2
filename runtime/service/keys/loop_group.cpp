#include "runtime/service/keys/loop_group.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "runtime/node/scheduler.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {
namespace {

/// A loop that is a job of the node's threads while it is awake.
class pool_loop final : public loop, public sliced_work {
 public:
  pool_loop(loop_group& group, std::size_t index, caf::actor_system& system)
      : loop(group, index), owner_(&group), system_(&system) {}

 private:
  void wake() override { run_on_pool(*system_, {owner_->shared_from_this(), this}); }
  bool run_slice() override {
    int budget = full_budget;
    return run(budget);
  }

  loop_group* owner_;
  caf::actor_system* system_;
};

}  // namespace

loop_group::loop_group(std::size_t width, std::shared_ptr<watchdog> watch,
                       std::shared_ptr<open_request_count> open_work)
    : watch_(std::move(watch)), open_work_(std::move(open_work)), loops_(width) {}

std::shared_ptr<loop_group> loop_group::on_pool(caf::actor_system& system,
                                                std::shared_ptr<watchdog> watch,
                                                std::shared_ptr<open_request_count> open_work) {
  auto group = std::make_shared<loop_group>(system.scheduler().num_workers(), std::move(watch),
                                            std::move(open_work));
  group->is_on_pool_ = true;
  for (std::size_t index = 0; index < group->width(); ++index)
    group->loops_[index] = std::make_shared<pool_loop>(*group, index, system);
  return group;
}

void loop_group::update_count(loop& changed) {
  const bool counts = changed.is_awake_.load(std::memory_order_relaxed) || changed.is_ticked_;
  if (std::exchange(changed.is_counted_, counts) != counts)
    counts ? open_work_->add() : open_work_->remove();
}

void loop_group::set_awake(loop& changed, bool is_awake) {
  if (changed.is_awake_.load(std::memory_order_relaxed) == is_awake) return;
  changed.is_awake_.store(is_awake, std::memory_order_relaxed);
  const std::size_t awake = awake_.load(std::memory_order_relaxed);
  awake_.store(is_awake ? awake + 1 : awake - 1, std::memory_order_relaxed);
  update_count(changed);
}

bool loop_group::is_idle(const loop* candidate) noexcept {
  return candidate != nullptr && !candidate->is_awake_.load(std::memory_order_relaxed) &&
         candidate->is_available();
}

void loop_group::wake(loop& sleeper, lock& held) {
  if (sleeper.is_awake_.load(std::memory_order_relaxed)) return held.unlock();
  set_awake(sleeper, true);
  const std::shared_ptr<loop> alive = is_on_pool_ ? nullptr : loops_[sleeper.index_];
  waking_.fetch_add(1, std::memory_order_relaxed);
  held.unlock();
  sleeper.wake();
  waking_.fetch_sub(1, std::memory_order_release);
}

// A loop falls asleep under the lock, and only if there is no offer then.
bool loop_group::wake_idle_loop(lock& held) {
  if (awake_.load(std::memory_order_relaxed) < width()) {
    const auto idle = std::ranges::find_if(loops_, is_idle, &std::shared_ptr<loop>::get);
    if (idle != loops_.end()) {
      wake(**idle, held);
      return true;
    }
    for (const std::shared_ptr<loop>& busy : loops_) {
      if (!busy) continue;
      wake(*busy, held);
      held.lock();
    }
  }
  held.unlock();
  return false;
}

bool loop_group::offer(key_scheduler& source, lock& held) {
  if (!std::exchange(source.is_offered_, true)) offers_.push_back(source.shared_from_this());
  has_offers_.store(true, std::memory_order_relaxed);
  return wake_idle_loop(held);
}

std::shared_ptr<key_scheduler> loop_group::withdraw(key_scheduler& source) {
  if (!std::exchange(source.is_offered_, false)) return nullptr;
  const auto found = std::ranges::find(offers_, &source, &std::shared_ptr<key_scheduler>::get);
  std::shared_ptr<key_scheduler> withdrawn = std::move(*found);
  offers_.erase(found);
  has_offers_.store(!offers_.empty(), std::memory_order_relaxed);
  return withdrawn;
}

// The classes take turns. Whoever leaves an offer wakes the next loop, since its handler may hold this one.
ready_item loop_group::take(ready_ring& ring, std::size_t more) {
  std::shared_ptr<local_keys> to_route;
  std::shared_ptr<key_scheduler> emptied;
  lock held(lock_);
  if (offers_.empty()) return {};
  key_scheduler& source = *offers_.front();
  const ready_item item = source.take_offered(ring, more, to_route);
  emptied = std::move(offers_.front());
  offers_.pop_front();
  source.is_offered_ = source.has_offer();
  if (source.is_offered_) offers_.push_back(std::exchange(emptied, {}));
  has_offers_.store(!offers_.empty(), std::memory_order_relaxed);
  if (offers_.empty() || width() == 1) {
    held.unlock();
  } else {
    std::ignore = wake_idle_loop(held);
  }
  if (to_route) to_route->offer_ready_keys(true, false);
  return item;
}

std::vector<ready_item> loop_group::take_inbox(loop& own) {
  const lock held(lock_);
  own.has_inbox_.store(false, std::memory_order_relaxed);
  return std::exchange(own.inbox_, {});
}

// It stays awake for a change of its temperature, since that was made without a wake-up.
bool loop_group::try_sleep(loop& own) {
  const lock held(lock_);
  if (loops_[own.index_].get() != &own) return true;
  if (!offers_.empty() || !own.inbox_.empty() || own.backlog() > 0 ||
      (own.is_ticked_ && !own.is_hot_.load(std::memory_order_relaxed)))
    return false;
  set_awake(own, false);
  return true;
}

// The ticks begin under the lock, so that no hot loop is without them.
void loop_group::set_hot(loop& cold) {
  if (cold.is_hot_.load(std::memory_order_relaxed) || cold.is_being_rescued_) return;
  cold.tick_time_.store(std::chrono::steady_clock::now(), std::memory_order_relaxed);
  cold.is_hot_.store(true, std::memory_order_relaxed);
  // The next tick may come at once.
  cold.steps_at_tick_ = cold.steps_.load(std::memory_order_relaxed) - 1;
  if (std::exchange(cold.is_ticked_, true)) return;
  update_count(cold);
  if (ticked_++ == 0) watch_->start_ticks(shared_from_this());
}

void loop_group::heat(loop& own) {
  const lock held(lock_);
  if (loops_[own.index_].get() == &own) set_hot(own);
}

void loop_group::end_ticks(loop& own) {
  const lock held(lock_);
  own.is_hot_.store(false, std::memory_order_relaxed);
  if (std::exchange(own.is_ticked_, false)) --ticked_;
  update_count(own);
}

// The loop takes a turn in any case, to report what it has done. Until then it may add to its ring, so its ticks go on.
void loop_group::cool(loop& hot, lock& held) {
  hot.is_hot_.store(false, std::memory_order_relaxed);
  hot.tick_time_.store(std::chrono::steady_clock::now(), std::memory_order_relaxed);
  std::vector<ready_item> items;
  if (width() > 1) items = hot.take_items(SIZE_MAX);
  items.insert(items.end(), hot.inbox_.begin(), hot.inbox_.end());
  hot.inbox_.clear();
  open_work_->add();  // A stop must not take the moment in between for the end of all work.
  wake(hot, held);
  for (const ready_item item : items) key_scheduler::put_back(item);
  open_work_->remove();
}

bool loop_group::tick(time_point now) {
  for (const std::shared_ptr<loop>& each : loops_) {
    lock held(lock_);
    if (!each || !each->is_ticked_) continue;
    const std::uint64_t steps = each->steps_.load(std::memory_order_relaxed);
    if (std::exchange(each->steps_at_tick_, steps) == steps) {
      const std::shared_ptr<loop> still = each;
      open_work_->add();
      still->is_being_rescued_ = true;
      cool(*still, held);
      residents* const stuck = still->shown_residents_.load(std::memory_order_acquire);
      if (stuck != nullptr && width() > 1) stuck->rescue(now);
      open_work_->remove();
      held.lock();
      still->is_being_rescued_ = false;
      held.unlock();
    } else {
      each->tick_time_.store(now, std::memory_order_relaxed);
    }
  }
  const lock held(lock_);
  return ticked_ > 0;
}

void loop_group::move_items(loop& from, loop& to, std::size_t count, lock& held) {
  const std::vector<ready_item> items = from.take_items(count);
  if (items.empty()) return held.unlock();
  to.inbox_.insert(to.inbox_.end(), items.begin(), items.end());
  to.has_inbox_.store(true, std::memory_order_relaxed);
  set_hot(to);
  wake(to, held);
}

void loop_group::share(loop& own) {
  if (awake_.load(std::memory_order_relaxed) == width()) return;
  lock held(lock_);
  const auto idle = std::ranges::find_if(loops_, is_idle, &std::shared_ptr<loop>::get);
  if (idle != loops_.end()) move_items(own, **idle, (own.backlog() + 1) / 2, held);
}

void loop_group::spread(loop& own) {
  const auto load_of = [](const std::shared_ptr<loop>& other) -> std::size_t {
    if (is_idle(other.get())) return 0;
    // A loop that runs has one item that is in no queue.
    return other && other->is_hot_.load(std::memory_order_relaxed) ? other->load() + 1 : SIZE_MAX;
  };
  const waking_idle_threads elsewhere;  // Otherwise this thread would run the sibling too.
  lock held(lock_);
  const std::shared_ptr<loop>& sibling = *std::ranges::min_element(loops_, {}, load_of);
  const std::size_t load = own.backlog();
  const std::size_t surplus = (load - std::min(load, load_of(sibling))) / 2;
  if (surplus > 0 && sibling.get() != &own) move_items(own, *sibling, surplus, held);
}

void loop_group::gather(loop& own) {
  lock held(lock_);
  for (std::size_t index = 0; index < own.index_; ++index) {
    loop* const earlier = loops_[index].get();
    if (earlier != nullptr && earlier->is_hot_.load(std::memory_order_relaxed) &&
        earlier->is_awake_.load(std::memory_order_relaxed))
      return move_items(own, *earlier, SIZE_MAX, held);
  }
}

void loop_group::attach(std::shared_ptr<loop> added) {
  const lock held(lock_);
  added.swap(loops_[added->index_]);
  if (added) set_awake(*added, false);  // Only a blocking worker is replaced, and it is never hot.
}

void loop_group::detach(loop& removed) {
  std::shared_ptr<loop> alive;
  lock held(lock_);
  if (loops_[removed.index_].get() != &removed) return;
  alive.swap(loops_[removed.index_]);
  std::vector<ready_item> items = removed.take_items(SIZE_MAX);
  items.insert(items.end(), removed.inbox_.begin(), removed.inbox_.end());
  if (std::exchange(removed.is_ticked_, false)) --ticked_;
  set_awake(removed, false);
  update_count(removed);
  if (offers_.empty()) {
    held.unlock();
  } else {
    std::ignore = wake_idle_loop(held);
  }
  for (const ready_item item : items) key_scheduler::put_back(item);
}

void loop_group::step_aside(const loop& busy) {
  if (width() == 1) return;
  lock held(lock_);
  if (busy.is_awake_.load(std::memory_order_relaxed) && !offers_.empty())
    std::ignore = wake_idle_loop(held);
}

// A run that begins from now on finds that the class has no workers. The limit is the time that a supervisor gives a worker.
void loop_group::await_leaving(const key_scheduler& left) {
  const time_point end = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  while (waking_.load(std::memory_order_acquire) != 0) std::this_thread::yield();
  for (const std::shared_ptr<loop>& each : loops_) {
    lock held(lock_);
    const std::uint64_t runs = each->runs_;
    const bool may_run_handler = runs % 2 == 1 && left.slot(each->index_).entered != nullptr;
    each->is_ticked_ ? cool(*each, held) : held.unlock();  // A hot one keeps the class.
    while (may_run_handler && each->runs_ == runs && std::chrono::steady_clock::now() < end)
      std::this_thread::sleep_for(std::chrono::microseconds(50));
  }
}

}  // namespace troupe::detail
