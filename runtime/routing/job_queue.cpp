#include "runtime/routing/job_queue.hpp"

namespace troupe::routing {
namespace {

// A caller below its share keeps a few unused turns, so that its bursts do not wait for one above it.
constexpr std::uint64_t max_saved_turns = 8;
constexpr std::uint64_t remembered_rounds = 32;

std::uint64_t round_after(std::uint64_t latest, std::uint64_t present) {
  return std::max(latest + max_saved_turns, present) - max_saved_turns + 1;
}

}  // namespace

void job_queue::insert(placement lane, const entry& added) {
  auto& queued = jobs_of(lane);
  if (queued.empty() || queued.back() < added) return queued.push_back(added);
  queued.insert(std::upper_bound(queued.begin(), queued.end(), added), added);
}

std::uint64_t job_queue::take_turn(std::size_t caller, std::uint64_t max_round) {
  std::uint64_t& latest = latest_rounds_.try_emplace(caller, round_).first->second;
  is_shared_ = is_shared_ || latest_rounds_.size() > 1;
  return latest = std::min(max_round, round_after(latest, round_));
}

void job_queue::take_turns() {
  takes_turns_ = true;
  // Rounds stand still while no job leaves.
  if (latest_rounds_.size() > remembered_rounds * (lanes_[0].size() + lanes_[1].size() + 1))
    latest_rounds_.clear();
  std::erase_if(latest_rounds_,
                [this](const auto& each) { return each.second + remembered_rounds < round_; });
  for (auto& [caller, latest] : latest_rounds_) latest = std::min(latest, round_);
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
      round_after(latest == latest_rounds_.end() ? round_ : latest->second, round_);
  return static_cast<std::size_t>(std::ranges::upper_bound(queued, round, {}, &entry::round) -
                                  queued.begin());
}

}  // namespace troupe::routing
