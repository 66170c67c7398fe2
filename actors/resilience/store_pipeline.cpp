#include <troupe/cache/store_pipeline.hpp>

#include <algorithm>

namespace troupe::cache {

store_pipeline::begin_result store_pipeline::begin(std::uint64_t bytes, time_point now) {
  if (!is_connected_) return {0, rejection::not_connected};
  if (calls_.size() >= limits_.calls || bytes_ + bytes > limits_.bytes) return {0, rejection::full};
  const auto acquired = breaker_.try_acquire(now);
  if (!acquired.granted) return {0, rejection::open};
  const auto number = ++last_call_;
  calls_.emplace(number, pending_call{.bytes = bytes, .begun = now, .permit = *acquired.granted});
  waiting_.push_back(number);
  unreplied_.push_back(number);
  bytes_ += bytes;
  return {number, rejection::none};
}

void store_pipeline::record(const pending_call& call, bool succeeded, time_point now) {
  using outcome = resilience::circuit_breaker::outcome;
  // The returned change of state is not needed here: callers read the state from breaker().
  static_cast<void>(breaker_.record(call.permit, succeeded ? outcome::succeeded : outcome::failed,
                                    std::max(now - call.begun, duration{0}), now));
}

bool store_pipeline::end(std::uint64_t number, bool succeeded, time_point now) {
  const auto found = calls_.find(number);
  if (found == calls_.end()) return false;
  const auto call = found->second;
  calls_.erase(found);
  bytes_ -= call.bytes;
  stuck_reported_ = false;
  if (call.timed_out) return false;
  record(call, succeeded, now);
  return true;
}

std::vector<std::uint64_t> store_pipeline::overdue(time_point now) {
  std::vector<std::uint64_t> out;
  while (!waiting_.empty()) {
    const auto found = calls_.find(waiting_.front());
    if (found != calls_.end()) {
      auto& call = found->second;
      if (now < call.begun + limits_.timeout) break;
      call.timed_out = true;
      record(call, false, now);
      out.push_back(found->first);
    }
    waiting_.pop_front();
  }
  return out;
}

std::vector<std::uint64_t> store_pipeline::disconnected(time_point now) {
  std::vector<std::uint64_t> out;
  is_connected_ = false;
  stuck_reported_ = false;
  for (const auto number : waiting_) {
    const auto found = calls_.find(number);
    if (found == calls_.end() || found->second.timed_out) continue;
    record(found->second, false, now);
    out.push_back(number);
  }
  calls_.clear();
  waiting_.clear();
  unreplied_.clear();
  bytes_ = 0;
  return out;
}

bool store_pipeline::detect_stuck(time_point now) {
  while (!unreplied_.empty() && !calls_.contains(unreplied_.front())) unreplied_.pop_front();
  if (unreplied_.empty() || stuck_reported_) return false;
  stuck_reported_ = now >= calls_.at(unreplied_.front()).begun + limits_.stuck_after;
  return stuck_reported_;
}

breaker_status store_pipeline::status(time_point now) {
  auto out = breaker_.status(now);
  out.connected = is_connected_;
  return out;
}

void store_pipeline::apply(breaker_order order, time_point now) {
  static_cast<void>(breaker_.apply(order, now));
}

std::optional<time_point> store_pipeline::next_due() const {
  for (const auto number : waiting_) {
    const auto found = calls_.find(number);
    if (found != calls_.end()) return found->second.begun + limits_.timeout;
  }
  return std::nullopt;
}

}  // namespace troupe::cache
