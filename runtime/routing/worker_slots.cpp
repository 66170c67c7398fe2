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
  overdue_.emplace(sequence, now);
  overdue_by_time_.emplace(now, sequence);
}

[[gnu::noinline]] void worker_slots::release_range(overdue_map::iterator first,
                                                   overdue_map::iterator last) {
  for (; first != last; first = overdue_.erase(first)) {
    overdue_by_time_.erase({first->second, first->first});
    --taken_;
  }
}

[[gnu::noinline]] void worker_slots::release_overdue(std::uint64_t sequence) {
  release_range(overdue_.lower_bound(sequence), overdue_.upper_bound(sequence));
}

void worker_slots::release_overdue_until(std::uint64_t sequence) {
  if (!overdue_.empty()) release_range(overdue_.begin(), overdue_.upper_bound(sequence));
}

void worker_slots::release_overdue_after(std::uint64_t sequence) {
  release_range(overdue_.upper_bound(sequence), overdue_.end());
}

void worker_slots::reclaim_overdue(time_point now) {
  while (!overdue_.empty()) {
    const auto [since, sequence] = *overdue_by_time_.begin();
    const auto due = std::max(last_reclaim_, since) + reclaim_period;
    if (now < due) return;
    last_reclaim_ = due;
    release_overdue(sequence);
  }
}

}  // namespace troupe::routing
