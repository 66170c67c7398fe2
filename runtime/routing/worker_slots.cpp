#include "runtime/routing/worker_slots.hpp"

#include <algorithm>
#include <chrono>
#include <stdexcept>

namespace troupe::routing {

namespace {

constexpr duration reclaim_period = std::chrono::seconds(1);

}  // namespace

void worker_slots::take() {
  if (full()) throw std::logic_error("a worker got more jobs than it has slots");
  ++taken_;
}

void worker_slots::release() {
  if (taken_ == overdue_.size()) throw std::logic_error("a worker's slot was released twice");
  --taken_;
}

void worker_slots::mark_overdue(std::uint64_t sequence, time_point now) {
  if (taken_ == overdue_.size()) throw std::logic_error("an attempt without a slot is overdue");
  overdue_.push_back({sequence, now});
}

[[gnu::noinline]] void worker_slots::release_overdue(std::uint64_t sequence) {
  const auto found = std::ranges::find(overdue_, sequence, &overdue_attempt::sequence);
  if (found == overdue_.end()) return;
  overdue_.erase(found);
  release();
}

void worker_slots::release_overdue_until(std::uint64_t sequence) {
  if (overdue_.empty()) return;
  // Deadlines differ, so attempts do not become overdue in the order in which they were sent.
  const auto was_passed = [sequence](const auto& overdue) { return overdue.sequence <= sequence; };
  taken_ -= static_cast<std::uint32_t>(std::erase_if(overdue_, was_passed));
}

void worker_slots::release_overdue_after(std::uint64_t sequence) {
  const auto is_skipped = [sequence](const auto& overdue) { return overdue.sequence > sequence; };
  taken_ -= static_cast<std::uint32_t>(std::erase_if(overdue_, is_skipped));
}

void worker_slots::reclaim_overdue(time_point now) {
  while (!overdue_.empty()) {
    const auto due = std::max(last_reclaim_, overdue_.front().since) + reclaim_period;
    if (now < due) return;
    last_reclaim_ = due;
    release_overdue(overdue_.front().sequence);
  }
}

}  // namespace troupe::routing
