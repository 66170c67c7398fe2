#include "chaos/engine/world/injected_fault.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

namespace troupe::chaos {

bool injected_fault::may_affect(const fault_target& target) const {
  return reaches(family_.scope, target) && selects(targets_, target, environment_.seed, name_);
}

void injected_fault::begin(const fault_target* aim) {
  if (!std::exchange(is_on_, true)) record_switch(event_record::event_kind::fault_on);
  auto affected = environment_.system.existing_targets();
  std::erase_if(affected, [this](const fault_target& target) { return !may_affect(target); });
  if (aim != nullptr) {
    const bool hits_actor = std::ranges::any_of(affected, [aim](const fault_target& target) {
      return target.node == aim->node && target.path == aim->path;
    });
    std::erase_if(affected, [&](const fault_target& target) {
      return target.node != aim->node || (hits_actor && target.path != aim->path);
    });
  }
  fault_->begin(*this, affected);
}

void injected_fault::end() {
  if (!std::exchange(is_on_, false)) return;
  fault_->end(*this);
  for (const auto& deliver : std::exchange(held_messages_, {})) deliver();
  record_switch(event_record::event_kind::fault_off);
}

void injected_fault::decide(message_delivery& delivery) {
  if (!is_on_) return;
  if (intensity_ < 1 && !environment_.rng.chance(intensity_)) return;
  fault_->on_message(delivery, *this);
}

void injected_fault::fire(const fault_target& target) {
  ++fired_;
  environment_.recorder.add({.kind = event_record::event_kind::fault,
                             .time = environment_.system.clock().now(),
                             .node = target.node,
                             .path = target.path,
                             .text = name_});
}

void injected_fault::call_after(duration delay, std::function<void()> action) {
  environment_.system.clock().call_after(delay, [this, action = std::move(action)] {
    const std::lock_guard hold(environment_.lock);
    if (is_on_) action();
  });
}

void injected_fault::hold(std::function<void()> deliver) {
  const std::lock_guard guard(environment_.lock);
  // In a live run the fault may have ended since it decided about this message.
  if (!is_on_) return deliver();
  held_messages_.push_back(std::move(deliver));
}

void injected_fault::record_switch(event_record::event_kind kind) {
  environment_.recorder.add({.kind = kind,
                             .time = environment_.system.clock().now(),
                             .path = targets_.path,
                             .text = name_,
                             .orderly = true});
}

}  // namespace troupe::chaos
