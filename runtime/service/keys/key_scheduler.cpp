#include "runtime/service/keys/key_scheduler.hpp"

#include <algorithm>
#include <span>

#include "runtime/service/keys/lane_turn.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::detail {

key_scheduler::key_scheduler(const std::vector<std::string>& worker_paths,
                             std::shared_ptr<loop_group> group, local_keys& keys)
    : quick_group_(group.get()),
      group_(std::move(group)),
      keys_(&keys),
      slots_(worker_paths.size()) {
  for (std::size_t index = 0; index < slots_.size(); ++index)
    slots_[index].path = worker_paths[index];
}

key_scheduler& key_scheduler::of(ready_item item) noexcept {
  return item.is_turn() ? item.turn().scheduler() : item.key().cell->keys().scheduler();
}

[[gnu::noinline]] void key_scheduler::put_back(ready_item item) {
  if (item.is_turn()) return of(item).add_shared(item.turn());
  const ready_key key = item.key();
  const std::shared_ptr<local_keys> keys = key.cell->keys().shared_from_this();
  std::ignore = keys->scheduler().add_shared(key);
  keys->offer_ready_keys(true, key.queue == ready_queue::calls);
}

std::size_t key_scheduler::suspended() const noexcept {
  std::size_t sum = 0;
  for (const lane_slot& each : slots_) sum += each.suspended.load(std::memory_order_relaxed);
  return sum;
}

// Each sender reads these, so they are written only if they change.
void key_scheduler::publish_pace(bool is_slow, bool samples, bool takes_quick_calls) noexcept {
  const loop_group* const quick = is_slow && group_->width() > 1 ? nullptr : group_.get();
  if (quick_group_.load(std::memory_order_relaxed) != quick)
    quick_group_.store(quick, std::memory_order_relaxed);
  if (this->samples() != samples) samples_.store(samples, std::memory_order_relaxed);
  if (this->takes_quick_calls() != takes_quick_calls)
    takes_quick_calls_.store(takes_quick_calls, std::memory_order_relaxed);
}

[[gnu::noinline]] bool key_scheduler::add_shared(ready_key key) {
  const loop_group::lock held = group_->hold();
  shared_.push(key);
  return shared_.size() == 1;
}

void key_scheduler::add(lane_turn& resumed) {
  loop* const own = near();
  if (own == nullptr || !own->add(resumed)) add_shared(resumed);
}

// The turn may end, and this object with it, as soon as it is in the queue.
[[gnu::noinline]] void key_scheduler::add_shared(lane_turn& resumed) {
  const std::shared_ptr<key_scheduler> alive = shared_from_this();
  loop_group::lock held = group_->hold();
  if (!has_workers_) {
    held.unlock();
    return resumed.drop_listing();
  }
  resumed_.push_back(&resumed);
  group_->offer(*this, held);
}

[[gnu::noinline]] bool key_scheduler::offer_keys() {
  loop_group::lock held = group_->hold();
  if (!has_workers_) return false;
  offers_keys_ = true;
  return shared_.size() == 0 || group_->offer(*this, held);
}

// Turns and entities alternate, so that neither starves the other.
ready_item key_scheduler::take_offered(ready_ring& ring, std::size_t more,
                                       std::shared_ptr<local_keys>& to_route) {
  if (offers_keys_ && shared_.size() > 0 && keys_->needs_permits()) {
    offers_keys_ = false;
    to_route = keys_->shared_from_this();
  }
  const auto take_one = [this] {
    const bool has_key = offers_keys_ && shared_.size() > 0;
    prefers_turn_ = !prefers_turn_;
    if (has_key && (!prefers_turn_ || resumed_.empty())) return ready_item(shared_.pop());
    lane_turn& first = *resumed_.front();
    resumed_.pop_front();
    return ready_item(first);
  };
  if (!has_offer()) return {};
  const ready_item first = take_one();
  if (quick_group_.load(std::memory_order_relaxed) == nullptr) return first;
  more = std::min(more, (shared_.size() + resumed_.size()) / group_->width());
  for (; more > 0 && has_offer(); --more) std::ignore = ring.push(take_one());
  return first;
}

ready_key key_scheduler::take_shared(ready_queue queue) {
  const loop_group::lock held = group_->hold();
  return shared_.pop(queue);
}

void key_scheduler::for_each_key_with_calls(const std::function<void(entity_cell&)>& visit) {
  const loop_group::lock held = group_->hold();
  for (entity_cell* const cell : shared_.keys_with_calls()) visit(*cell);
}

// With fewer workers than the pool has loops, only the router can keep to their number.
void key_scheduler::count_workers() {
  has_workers_ = std::ranges::any_of(slots_, &lane_slot::has_worker);
  const auto of_loops = std::span(slots_).first(group_->width());
  has_lanes_ =
      group_->is_on_pool() ? std::ranges::all_of(of_loops, &lane_slot::has_worker) : has_workers_;
}

void key_scheduler::attach(lane_slot& slot, std::shared_ptr<const lane_setup> setup) {
  std::call_once(first_attachment_, [this] { weak_keys_ = keys_->weak_from_this(); });
  turns_.open();
  const loop_group::lock held = group_->hold();
  slot.setup.swap(setup);
  slot.has_worker = true;
  count_workers();
}

void key_scheduler::detach(lane_slot& slot, const lane_setup& setup) {
  std::vector<std::shared_ptr<const lane_setup>> ended;
  ended.reserve(slots_.size());
  loop_group::lock held = group_->hold();
  if (slot.setup.get() != &setup) return;
  slot.has_worker = false;
  count_workers();
  if (has_workers_) return;
  for (lane_slot& each : slots_) ended.push_back(std::move(each.setup));
  const std::shared_ptr<key_scheduler> withdrawn = group_->withdraw(*this);
  const std::deque<lane_turn*> listed = std::exchange(resumed_, {});
  held.unlock();
  turns_.close();
  for (lane_turn* const each : listed) each->drop_listing();
  if (group_->is_on_pool()) group_->await_leaving(*this);
}

std::shared_ptr<const lane_setup> key_scheduler::setup_of(const lane_slot& slot) const {
  const loop_group::lock held = group_->hold();
  return slot.setup;
}

}  // namespace troupe::detail
