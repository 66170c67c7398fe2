#include "chaos/selftest/service_model.hpp"

#include <algorithm>

namespace troupe::chaos {

void breaker_model::enter(phase next, time_point now) {
  phase_ = next;
  ++state_;
  outcomes_.clear();
  testing_ = 0;
  if (next == phase::open) open_until_ = now + rules_.open_time;
}

std::optional<std::uint64_t> breaker_model::admit(time_point now) {
  if (!rules_.enabled) return 0;
  if (phase_ == phase::open && now >= open_until_) enter(phase::half_open, now);
  if (phase_ == phase::open || phase_ == phase::forced_open) return std::nullopt;
  if (phase_ == phase::half_open && testing_++ + outcomes_.size() >= rules_.probes) {
    --testing_;
    return std::nullopt;
  }
  return state_;
}

void breaker_model::record(std::uint64_t state, errc outcome, duration elapsed, time_point now) {
  if (!rules_.enabled || state != state_ || phase_ == phase::forced_closed) return;
  if (phase_ == phase::half_open) --testing_;
  if (outcome == errc::bad_input) return;
  const bool slow = rules_.slow_call > duration{0} && elapsed > rules_.slow_call;
  outcomes_.emplace_back(outcome != errc::none, slow);
  if (phase_ == phase::half_open) {
    if (outcomes_.size() == rules_.probes) enter(is_bad() ? phase::open : phase::closed, now);
    return;
  }
  if (outcomes_.size() > rules_.calls) outcomes_.pop_front();
  if (outcome != errc::none || slow) last_bad_call_ = now;
  const bool is_current = now < last_bad_call_ + std::chrono::seconds(10);
  if (outcomes_.size() >= rules_.minimum_calls && is_current && is_bad()) enter(phase::open, now);
}

void breaker_model::apply(breaker_order order, time_point now) {
  if (order == breaker_order::reset) return enter(phase::closed, now);
  enter(order == breaker_order::force_open ? phase::forced_open : phase::forced_closed, now);
}

bool breaker_model::is_bad() const {
  const auto fraction_of = [this](auto property) {
    return static_cast<double>(std::ranges::count_if(outcomes_, property)) /
           static_cast<double>(outcomes_.size());
  };
  return fraction_of([](const auto& each) { return each.first; }) >= rules_.failure_threshold ||
         (rules_.slow_call > duration{0} &&
          fraction_of([](const auto& each) { return each.second; }) >= rules_.slow_threshold);
}

void service_model::arrive(std::uint64_t number, time_point now, duration cost, errc outcome) {
  finish_until(now);
  std::size_t open = waiting_.size();
  for (const auto& each : workers_) open += each.size();
  if (open >= workers_.size() * requests_per_worker() + options_.waiting_limit) {
    responses_[number] = {errc::overloaded, now};
    return;
  }
  const auto admitted = breaker_.admit(now);
  if (!admitted) {
    responses_[number] = {errc::unavailable, now};
    return;
  }
  const request arrived{.number = number,
                        .arrived = now,
                        .cost = cost,
                        .outcome = outcome,
                        .breaker_state = *admitted};
  if (!assign(arrived, now)) waiting_.push_back(arrived);
}

const std::map<std::uint64_t, service_model::response>& service_model::responses(time_point until) {
  finish_until(until);
  return responses_;
}

bool service_model::assign(request accepted, time_point now) {
  const auto target = std::ranges::min_element(workers_, {}, &worker::size);
  if (!target->empty()) return false;
  accepted.finished = now + accepted.cost;
  target->push_back(accepted);
  return true;
}

void service_model::finish_until(time_point now) {
  const auto next_end = [](const worker& each) {
    return each.empty() ? time_point::max() : each.front().finished;
  };
  while (true) {
    const auto first = std::ranges::min_element(workers_, {}, next_end);
    if (next_end(*first) > now) return;
    const auto done = first->front();
    first->pop_front();
    responses_[done.number] = {done.outcome, done.finished};
    breaker_.record(done.breaker_state, done.outcome, done.finished - done.arrived, done.finished);
    if (!waiting_.empty() && assign(waiting_.front(), done.finished)) waiting_.pop_front();
  }
}

}  // namespace troupe::chaos
