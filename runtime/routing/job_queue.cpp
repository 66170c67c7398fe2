#include "runtime/routing/job_queue.hpp"

namespace troupe::routing {

void job_queue::insert(placement lane, const entry& added) {
  auto& queued = jobs_of(lane);
  if (queued.empty() || queued.back() < added) return queued.push_back(added);
  queued.insert(std::upper_bound(queued.begin(), queued.end(), added), added);
}

std::uint64_t job_queue::take_turn(std::size_t caller, std::uint64_t max_round) {
  std::uint64_t& latest = latest_rounds_[caller];
  is_shared_ = is_shared_ || latest_rounds_.size() > 1;
  return latest = std::min(max_round, std::max(latest, round_) + 1);
}

void job_queue::take_turns() {
  takes_turns_ = true;
  latest_rounds_.clear();
  for (auto& queued : lanes_) {
    for (entry& each : queued) {
      if (each.round > 1) each.round = take_turn(each.caller, each.round);
    }
    std::sort(queued.begin(), queued.end());
  }
}

void job_queue::end_turns() {
  takes_turns_ = is_shared_ = false;
  latest_rounds_.clear();
}

std::size_t job_queue::ahead_of(placement lane, std::size_t caller) const {
  const auto& queued = jobs(lane);
  if (!takes_turns_) return queued.size();
  const auto latest = latest_rounds_.find(caller);
  const std::uint64_t round =
      std::max(latest == latest_rounds_.end() ? 0 : latest->second, round_) + 1;
  return static_cast<std::size_t>(std::ranges::upper_bound(queued, round, {}, &entry::round) -
                                  queued.begin());
}

}  // namespace troupe::routing
