#include "actors/apps/discovery/coordinator/stage_calls.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

namespace troupe::discovery {

namespace {

// How often calls are checked again after the response timeout.
constexpr duration check_period = std::chrono::milliseconds(10);

}  // namespace

stage_gate::decision stage_calls::start(request_key request, const planned_job& job,
                                        time_point deadline, time_point now) {
  auto decision = gate_.enter(deadline, now);
  add(request, job, decision);
  return decision;
}

stage_gate::decision stage_calls::start_with(breaker_permit granted, request_key request,
                                             const planned_job& job, time_point deadline,
                                             time_point now) {
  auto decision = gate_.enter_with(granted, deadline, now);
  add(request, job, decision);
  return decision;
}

void stage_calls::add(request_key request, const planned_job& job,
                      const stage_gate::decision& decision) {
  const bool waits = decision.result == stage_gate::verdict::wait;
  if (!waits && decision.result != stage_gate::verdict::go) return;
  if (!calls_.emplace(request, stage_call{.job = job, .permit = decision.permit}).second) {
    throw std::logic_error("a request has two calls to the same stage");
  }
  if (waits) waiting_.emplace(decision.permit.slot.value, request);
}

const stage_call& stage_calls::begin(request_key request, time_point now) {
  auto& call = calls_.at(request);
  call.phase = call_phase::running;
  call.permit.began = now;
  call.permit.expected = call.job.predicted_cost;
  max_cost_ = std::max(max_cost_, call.job.predicted_cost);
  return call;
}

std::optional<stage_calls::ended_call> stage_calls::end(request_key request, errc code,
                                                        time_point now,
                                                        std::optional<duration> work_time) {
  const auto found = calls_.extract(request);
  if (found.empty()) return std::nullopt;
  auto& call = found.mapped();
  call.stop.request_stop();  // a second worker may still run the same job (a hedge)
  waiting_.erase(call.permit.slot.value);
  const auto next = gate_.leave(call.permit, outcome_of(call, code, now), now, work_time);
  return ended_call{std::move(call.job), orders_for(next)};
}

call_outcome stage_calls::outcome_of(const stage_call& call, errc code, time_point now) const {
  if (call.phase == call_phase::waiting) return call_outcome::ignored;
  // If a job has several stages, it is not known which one crashed.
  if (call.job.stages.size() > 1 && code == errc::crashed) return call_outcome::ignored;
  const auto predicted = call.job.predicted_cost;
  const auto outcome = code == errc::deadline_exceeded
                           ? gate_.outcome_of_timeout(call.permit, predicted, now)
                           : discovery::outcome_of(code, now - call.permit.began, predicted);
  // The breaker already knows that this call failed.
  const bool already_reported =
      call.phase == call_phase::unresponsive && outcome != call_outcome::succeeded;
  return already_reported ? call_outcome::ignored : outcome;
}

stage_calls::orders stage_calls::orders_for(const resilience::bulkhead::orders& slots) {
  const auto requests_of = [this](const std::vector<resilience::bulkhead::permit>& permits) {
    std::vector<request_key> requests;
    for (const auto permit : permits) {
      requests.push_back(waiting_.at(permit.value));
      waiting_.erase(permit.value);
    }
    return requests;
  };
  return {requests_of(slots.enter), requests_of(slots.reject)};
}

bool stage_calls::set_stop_time(request_key request, time_point stop_time) {
  const auto found = calls_.find(request);
  if (found == calls_.end()) return false;
  found->second.stop_time = stop_time;
  return !found->second.stop.stop_requested();
}

time_point stage_calls::stop_due_calls(time_point now) {
  auto next = time_point::max();
  for (auto& [request, call] : calls_) {
    if (call.stop_time <= now) {
      call.stop.request_stop();
    } else if (!call.stop.stop_requested()) {
      next = std::min(next, call.stop_time);
    }
  }
  return next;
}

time_point stage_calls::find_unresponsive(bool shedding, time_point now) {
  max_cost_ = duration{0};
  for (const auto& [request, call] : calls_)
    max_cost_ = std::max(max_cost_, call.job.predicted_cost);
  auto next = time_point::max();
  for (auto& [request, call] : calls_) {
    next =
        std::min(next, std::max(call.permit.began + gate_.response_timeout(), now + check_period));
    if (call.phase != call_phase::running) continue;
    if (!gate_.is_unresponsive(call.permit, max_cost_, shedding, now)) continue;
    call.phase = call_phase::unresponsive;
    gate_.report_unresponsive(call.permit, now);
  }
  return next;
}

std::vector<request_key> stage_calls::unresponsive_requests() const {
  std::vector<request_key> requests;
  for (const auto& [request, call] : calls_) {
    if (call.phase == call_phase::unresponsive) requests.push_back(request);
  }
  return requests;
}

}  // namespace troupe::discovery
