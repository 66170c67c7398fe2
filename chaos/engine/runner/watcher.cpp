#include "chaos/engine/runner/watcher.hpp"

#include <algorithm>

namespace troupe::chaos {

bool watcher::watch_until(time_point end) {
  auto& clock = world_.clock();
  while (clock.now() < end) {
    const auto from = clock.now();
    clock.run_until(std::min(end, from + std::chrono::seconds(1)));
    for (const auto& [router, length] : world_.count_jobs().max_queues)
      max_queues_[router] = std::max(max_queues_[router], length);
    if (!is_good_since(from)) return false;
  }
  return true;
}

bool watcher::is_good_since(time_point from) const {
  constexpr std::size_t min_requests = 10;  // fewer say nothing
  std::size_t due = 0;
  std::size_t good = 0;
  const auto now = world_.clock().now();
  const auto& requests = world_.history().requests;
  for (auto i = requests.size();
       i > 0 && requests[i - 1].intended >= from - std::chrono::seconds(1); --i) {
    if (requests[i - 1].deadline > now) continue;
    ++due;
    good += requests[i - 1].good() ? 1U : 0U;
  }
  return due < min_requests ||
         static_cast<double>(good) >= scenario_.abort_below * static_cast<double>(due);
}

}  // namespace troupe::chaos
