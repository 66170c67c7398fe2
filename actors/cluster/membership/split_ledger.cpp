#include "actors/cluster/membership/split_ledger.hpp"

#include <algorithm>
#include <cstdint>
#include <format>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::cluster {
namespace {

constexpr std::int64_t for_good = INT64_MAX;

}  // namespace

split_ledger::split_ledger(const std::string& stored) {
  std::istringstream words(stored);
  for (bar next; words >> next.voter.node_id >> next.voter.incarnation >> next.end_ms;)
    bars_.push_back(next);
}

std::int64_t split_ledger::end_of_bar(const voter_id& voter) const {
  const auto found = std::ranges::find(bars_, voter, &bar::voter);
  return found == bars_.end() ? 0 : found->end_ms;
}

void split_ledger::extend_bar(const voter_id& voter, std::int64_t end_ms) {
  if (const auto found = std::ranges::find(bars_, voter, &bar::voter); found != bars_.end()) {
    found->end_ms = std::max(found->end_ms, end_ms);
    return;
  }
  if (bars_.size() >= max_bars) bars_.erase(bars_.begin());
  bars_.push_back({.voter = voter, .end_ms = end_ms});
}

split_verdict split_ledger::decide(const split_claim& claim, std::int64_t now_ms) {
  std::erase_if(bars_, [now_ms](const bar& each) { return each.end_ms <= now_ms; });
  if (end_of_bar(claim.asker) == for_good) return split_verdict::evicted;
  const auto is_barred = [this](const voter_id& voter) { return end_of_bar(voter) != 0; };
  if (std::ranges::any_of(claim.own_half, is_barred)) return split_verdict::denied;
  for (const voter_id& voter : claim.other_half) extend_bar(voter, now_ms + claim.time_ms);
  for (const voter_id& voter : claim.to_evict) extend_bar(voter, for_good);
  return split_verdict::granted;
}

std::string split_ledger::text() const {
  std::string lines;
  for (const bar& each : bars_)
    lines += std::format("{} {} {}\n", each.voter.node_id, each.voter.incarnation, each.end_ms);
  return lines;
}

}  // namespace troupe::cluster
