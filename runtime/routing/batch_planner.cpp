#include "runtime/routing/batch_planner.hpp"

#include <algorithm>
#include <utility>

namespace troupe::routing {

void batch_planner::record(std::size_t size, duration elapsed, std::size_t demand, time_point now) {
  costs_.record(size, elapsed);
  expected_size_ = wait_ ? 0 : std::min(demand, max_size_);  // A second free worker ends a wait.
  last_end_ = now;
}

bool batch_planner::waits(std::span<const duration> time_left, time_point now) {
  const std::size_t size = time_left.size();
  if (size >= expected_size_) {
    if (wait_ && expected_size_ > 0) wait_penalty_ = 0;
    return false;
  }
  // This is what one batch costs less than two.
  const duration saving = costs_.estimate(size) + costs_.estimate(expected_size_ - size) -
                          costs_.estimate(expected_size_);
  const duration spare_time = std::ranges::min(time_left) - time_for(expected_size_);
  const time_point end = std::min(last_end_ + std::min(max_wait_, saving / 2), now + spare_time);
  if (wait_) {
    wait_->end = end;
    if (now < end) return true;
    waits_to_skip_ = wait_penalty_ = std::clamp(2 * wait_penalty_, 1U, max_skipped_waits);
    return false;
  }
  if (end - now < min_wait) return false;
  if (waits_to_skip_ > 0) {
    --waits_to_skip_;
    return false;
  }
  wait_ = {now, end};
  return true;
}

duration batch_planner::end_wait(time_point now) {
  expected_size_ = 0;
  const auto ended = std::exchange(wait_, std::nullopt);
  return ended ? now - ended->begin : duration{0};
}

std::vector<std::size_t> batch_planner::choose(std::span<const duration> time_left) const {
  const std::size_t full_size = std::min(time_left.size(), max_size_);
  const duration full_time = time_for(full_size);
  indexes relaxed;
  indexes urgent;
  for (std::size_t index = 0; index < time_left.size() && relaxed.size() < full_size; ++index)
    (time_left[index] >= full_time ? relaxed : urgent).push_back(index);
  if (urgent.empty()) return relaxed;

  std::ranges::stable_sort(urgent, std::greater<>(),
                           [&](std::size_t index) { return time_left[index]; });
  indexes batch = smaller_batch(time_left, urgent, relaxed);
  if (batch.empty()) {
    // The prediction may be wrong, so the places that are left go to those with the best chance.
    urgent.resize(full_size - relaxed.size());
    batch = std::move(relaxed);
    batch.insert(batch.end(), urgent.begin(), urgent.end());
  }
  std::ranges::sort(batch);
  return batch;
}

// `urgent` begins with the latest deadline. The result is empty if a full batch serves more jobs in time.
batch_planner::indexes batch_planner::smaller_batch(std::span<const duration> time_left,
                                                    const indexes& urgent,
                                                    const indexes& relaxed) const {
  indexes batch;
  const auto has_room = [&](duration limit) {
    return batch.size() < max_size_ && time_for(batch.size() + 1) <= limit;
  };
  for (const std::size_t index : urgent) {
    if (!has_room(time_left[index])) break;
    batch.push_back(index);
  }
  if (batch.empty()) return batch;
  const duration limit = time_left[batch.back()];
  std::span<const std::size_t> rest = relaxed;
  for (; !rest.empty() && has_room(limit); rest = rest.subspan(1)) batch.push_back(rest.front());

  const duration both = time_for(batch.size()) + time_for(rest.size());
  const bool makes_others_late =
      std::ranges::any_of(rest, [&](std::size_t index) { return time_left[index] < both; });
  if (makes_others_late && batch.size() <= relaxed.size()) batch.clear();
  return batch;
}

}  // namespace troupe::routing
