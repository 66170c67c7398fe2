#include "runtime/service/keys/turn_registry.hpp"

#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/service/keys/lane_turn.hpp"

namespace troupe::detail {
namespace {

using turn_list = std::vector<std::shared_ptr<lane_turn>>;

// One that is being destroyed waits for the lock.
void add_if_alive(turn_list& turns, const registered_turn& listed) {
  if (auto alive = listed.owner->weak_from_this().lock())
    turns.push_back(std::static_pointer_cast<lane_turn>(std::move(alive)));
}

}  // namespace

bool turn_registry::add(registered_turn& added) {
  const std::scoped_lock hold(lock_);
  all_.push(added);
  return is_open_;
}

void turn_registry::remove(registered_turn& removed) noexcept {
  const std::scoped_lock hold(lock_);
  all_.remove(removed);
  schedule_.remove(removed);
}

void turn_registry::open() {
  const std::scoped_lock hold(lock_);
  is_open_ = true;
}

void turn_registry::close() {
  turn_list turns;
  std::unique_lock hold(lock_);
  is_open_ = false;
  for (const registered_turn* each = all_.first(); each != nullptr; each = each->next)
    add_if_alive(turns, *each);
  hold.unlock();
  for (const std::shared_ptr<lane_turn>& each : turns) each->shut();
}

void turn_registry::set_due(registered_turn& sleeper, time_point due) {
  const std::scoped_lock hold(lock_);
  due == time_point::max() ? schedule_.remove(sleeper) : schedule_.set(sleeper, due);
}

void turn_registry::ring(time_point now) {
  turn_list due;
  std::unique_lock hold(lock_);
  while (const registered_turn* const each = schedule_.take_due(now)) add_if_alive(due, *each);
  hold.unlock();
  for (std::shared_ptr<lane_turn>& each : due) lane_turn::post_timers(std::move(each));
}

bool turn_registry::review(time_point time) {
  turn_list slow;
  bool has_others = false;
  std::unique_lock hold(lock_);
  for (const registered_turn* each = all_.first(); each != nullptr; each = each->next) {
    const time_point since = each->owner->unrecorded_since();
    if (since < time) add_if_alive(slow, *each);
    has_others |= since >= time && since != time_point::max();
  }
  hold.unlock();
  for (std::shared_ptr<lane_turn>& each : slow) lane_turn::post_review(std::move(each));
  return has_others;
}

time_point turn_registry::next_due() {
  const std::scoped_lock hold(lock_);
  return schedule_.next_due();
}

}  // namespace troupe::detail
