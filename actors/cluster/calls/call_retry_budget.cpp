#include "actors/cluster/calls/call_retry_budget.hpp"

namespace troupe::cluster {

bool call_retry_budget::try_take(extra kind, std::string_view caller, time_point now) {
  if (kind == extra::hedge) return shared_.try_take(kind, now);
  forget_old_retries(now);
  const std::size_t hash = std::hash<std::string_view>()(caller);
  if (!shared_.try_take(kind, now) && !is_below_its_part(hash, now)) return false;
  ++counts_[hash];
  retries_.emplace_back(now, hash);
  return true;
}

void call_retry_budget::forget_old_retries(time_point now) {
  constexpr duration period = std::chrono::seconds(10);  // that of `retry_budget`
  for (; !retries_.empty() && retries_.front().first + period <= now; retries_.pop_front()) {
    const auto counted = counts_.find(retries_.front().second);
    if (--counted->second == 0) counts_.erase(counted);
  }
}

bool call_retry_budget::is_below_its_part(std::size_t caller, time_point now) {
  const std::uint64_t spent = shared_.read(now).retries;
  const auto counted = counts_.find(caller);
  const bool is_new = counted == counts_.end();
  const std::uint64_t part = spent / (counts_.size() + (is_new ? 1 : 0));
  return retries_.size() < 2 * spent && (is_new ? 0 : counted->second) < part;
}

}  // namespace troupe::cluster
