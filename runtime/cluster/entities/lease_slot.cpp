#include "runtime/cluster/entities/lease_slot.hpp"

#include <utility>

namespace troupe::cluster {

bool lease_slot::set(std::uint64_t fencing, time_point valid_until) {
  const std::lock_guard hold(lock_);
  if (fencing != 0 && fencing == given_up_) return false;
  valid_until_ = valid_until;
  return std::exchange(fencing_, fencing) != fencing;
}

bool lease_slot::holds(std::uint64_t fencing) const {
  const std::lock_guard hold(lock_);
  return fencing == fencing_ && now_() < valid_until_;
}

std::shared_ptr<const lease> lease_slot::borrow() {
  const std::lock_guard hold(lock_);
  if (fencing_ == 0 || now_() >= valid_until_) return nullptr;
  const auto self = shared_from_this();
  const auto held = std::make_shared<lease>(store_.implementation(), name_, fencing_,
                                            std::bind_front(&lease_slot::holds, self, fencing_));
  ++borrowers_;
  return {held.get(),
          [self, held, generation = generation_](const lease*) { self->give_back(generation); }};
}

void lease_slot::give_back(std::uint64_t generation) {
  std::unique_lock hold(lock_);
  if (generation != generation_ || --borrowers_ > 0) return;
  const auto actions = std::exchange(on_return_, {});
  hold.unlock();
  for (const auto& action : actions) action();
}

void lease_slot::give_up() {
  std::unique_lock hold(lock_);
  if (fencing_ != 0) given_up_ = std::exchange(fencing_, 0);
  failed_start_ = now_();
  borrowers_ = 1;
  const auto generation = ++generation_;
  hold.unlock();
  give_back(generation);
}

void lease_slot::when_returned(std::function<void()> action) {
  std::unique_lock hold(lock_);
  if (borrowers_ > 0) return on_return_.push_back(std::move(action));
  hold.unlock();
  action();
}

void lease_slot::report_start(bool has_succeeded) {
  const std::lock_guard hold(lock_);
  failed_start_ = has_succeeded ? std::nullopt : std::optional(now_());
}

bool lease_slot::has_failed_within(duration time) const {
  const std::lock_guard hold(lock_);
  return failed_start_ && now_() - *failed_start_ < time;
}

}  // namespace troupe::cluster
