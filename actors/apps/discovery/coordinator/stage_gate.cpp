#include "actors/apps/discovery/coordinator/stage_gate.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace troupe::discovery {

namespace {

error breaker_open_error(stage_id stage, const breaker_view& view, time_point time) {
  std::string text = "the breaker of ";
  text += to_string(stage);
  text += view.state == breaker_state::forced_open ? " is forced open"
                                                   : " is open: of late its calls failed";
  const auto wait = view.state == breaker_state::open ? view.retry_at - time : duration{0};
  return {errc::unavailable, std::move(text), std::max(wait, duration{0})};
}

error bulkhead_full_error(stage_id stage) {
  std::string text = "as many jobs of ";
  text += to_string(stage);
  text += " are under way as may (bulkhead.concurrent, bulkhead.waiting)";
  return {errc::overloaded, std::move(text), std::chrono::milliseconds(100)};
}

}  // namespace

stage_gate::stage_gate(stage_id stage, resilience::bulkhead::options limits,
                       duration response_timeout)
    : stage_(stage), response_timeout_(response_timeout), bulkhead_(limits) {}

stage_gate::decision stage_gate::enter(time_point deadline, time_point now) {
  switch (breaker_.permission_at(now)) {
    case breaker_view::permission::allowed: break;
    case breaker_view::permission::permit_needed: return {verdict::permit_needed, {}, {}};
    case breaker_view::permission::rejected:
      return {verdict::rejected, {}, breaker_open_error(stage_, breaker_, now)};
  }
  return enter_with({breaker_.generation, 0}, deadline, now);
}

stage_gate::decision stage_gate::enter_with(breaker_permit granted, time_point deadline,
                                            time_point now) {
  const bool after_break = !idle_since_ || now - *idle_since_ > response_timeout_;
  if (bulkhead_.inside() == 0 && after_break) busy_since_ = now;
  const auto [entry, slot] = bulkhead_.enter(deadline, now);
  const call_permit permit{.slot = slot, .breaker = granted, .began = now};
  switch (entry) {
    case resilience::bulkhead::verdict::inside: return {verdict::go, permit, {}};
    case resilience::bulkhead::verdict::waiting: return {verdict::wait, permit, {}};
    case resilience::bulkhead::verdict::full:
      return_unused(granted);
      return {verdict::rejected, {}, bulkhead_full_error(stage_)};
    case resilience::bulkhead::verdict::expired: break;
  }
  return_unused(granted);
  return {verdict::rejected, {}, {errc::deadline_exceeded, "the deadline had passed"}};
}

void stage_gate::return_unused(const breaker_permit& permit) {
  if (permit.probe != 0) returned_permits_.push_back({permit, {call_outcome::ignored}});
}

resilience::bulkhead::orders stage_gate::leave(const call_permit& permit, call_outcome outcome,
                                               time_point now, std::optional<duration> work_time) {
  if (outcome == call_outcome::succeeded) last_answered_ = now;
  record(permit, {outcome, work_time.value_or(now - permit.began), permit.expected});
  auto next = bulkhead_.leave(permit.slot, now);
  if (bulkhead_.inside() == 0) idle_since_ = now;
  return next;
}

void stage_gate::record(const call_permit& permit, const call_sample& sample) {
  if (permit.breaker.probe != 0) return returned_permits_.push_back({permit.breaker, sample});
  // Results that belong to an earlier state of the breaker are ignored.
  const bool counts = permit.breaker.generation == breaker_.generation;
  if (!counts || sample.outcome == call_outcome::ignored) return;
  if (samples_.generation != breaker_.generation) samples_ = {breaker_.generation, {}};
  samples_.calls.push_back(sample);
  urgent_ = urgent_ || sample.outcome != call_outcome::succeeded;
}

bool stage_gate::is_unresponsive(const call_permit& permit, duration max_cost, bool shedding,
                                 time_point now) const noexcept {
  if (std::max(last_answered_, others_.last_answered) == time_point::min()) return false;
  const auto last_heard = last_answer_or_pause();
  const auto timeout = std::max(response_timeout_, 8 * std::max(max_cost, others_.max_cost));
  if (shedding) return now - std::max(busy_since_, last_heard) >= 10 * timeout;
  return now - std::max(permit.began, last_heard) >= timeout;
}

void stage_gate::report_unresponsive(call_permit& permit, time_point now) {
  record(permit, {call_outcome::silent, now - permit.began, permit.expected});
  permit.breaker.probe = 0;
}

call_outcome stage_gate::outcome_of_timeout(const call_permit& permit, duration predicted,
                                            time_point now) const noexcept {
  const auto last_heard = last_answer_or_pause();
  const bool responsive = last_heard >= permit.began ||
                          (last_heard != time_point::min() && now - last_heard < response_timeout_);
  if (responsive) return call_outcome::ignored;
  return outcome_of(errc::deadline_exceeded, now - permit.began, predicted);
}

std::optional<call_samples> stage_gate::take_samples(bool all) {
  if (samples_.calls.empty()) return std::nullopt;
  if (!all && !urgent_ && samples_.calls.size() < batch_size) return std::nullopt;
  urgent_ = false;
  return std::exchange(samples_, call_samples{samples_.generation, {}});
}

call_outcome outcome_of(errc code, duration elapsed, duration predicted) noexcept {
  switch (code) {
    case errc::crashed:
    case errc::unavailable:
    case errc::internal: return call_outcome::failed;
    case errc::deadline_exceeded: {
      const auto min_time = std::max<duration>(2 * predicted, std::chrono::milliseconds(1));
      return elapsed >= min_time ? call_outcome::failed : call_outcome::ignored;
    }
    case errc::poisoned:  // the input is at fault, not the stage
    case errc::overloaded:
    case errc::rate_limited:
    case errc::stopping:
    case errc::cancelled:
    case errc::bad_input:
    case errc::too_large:
    case errc::fenced:
    case errc::bad_config: return call_outcome::ignored;
    case errc::none:
    case errc::statistics_failed:
    case errc::grammar_failed:
    case errc::parser_failed:
    case errc::classifier_failed:
    case errc::validator_failed: break;  // the stage works, but found nothing in this input
  }
  return call_outcome::succeeded;
}

}  // namespace troupe::discovery
