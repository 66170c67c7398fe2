#include "runtime/interceptors/call_table.hpp"

#include <troupe/resilience/monotonic_time.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/counter.h>

#include <algorithm>

#include "messages/failure_rules.hpp"

namespace troupe::interceptors {

namespace {

using action = interception::action;

error deadline_error(const chain::link& link) {
  return {errc::deadline_exceeded,
          concat({"the deadline passed while the call was at the interceptor '", link.name, "'"})};
}

}  // namespace

call_table::call_table(std::shared_ptr<const chain> interceptors, detail::resume_function resume,
                       std::uint32_t held_limit)
    : chain_(interceptors ? std::move(interceptors) : std::make_shared<const chain>()),
      resume_(std::make_shared<const detail::resume_function>(std::move(resume))),
      links_(chain_->links.size()),
      held_limit_(held_limit) {}

void call_table::grow() {
  free_.push_back(static_cast<std::uint32_t>(calls_.size()));
  calls_.emplace_back().response.type_ = chain_->context.target.response_type;
  notes_.resize(calls_.size() * links_.size());
}

void call_table::fill(call_record& record, request_id id, time_point deadline,
                      detail::call_content& content, time_point arrival) {
  intercepted_call& call = record.call;
  call.target_ = &chain_->context.target;
  call.resume_ = &resume_;
  call.attributes_ = std::move(content.attributes);
  call.request_ = std::move(content.request);
  call.ids_ = {id, content.trace};
  call.origin_ = content.origin;
  call.deadline_ = deadline;
  call.arrival_ = arrival;
  record.response.was_accepted_ = false;
}

intercepted_call& call_table::describe(std::uint32_t index, request_id id, time_point deadline,
                                       detail::call_content&& content, time_point arrival) {
  call_record& record = calls_[index];
  fill(record, id, deadline, content, arrival);
  record.entered = static_cast<std::uint32_t>(links_.size());
  return view_for(record, record.entered - 1, arrival);
}

call_table::step call_table::open(request_id id, time_point deadline,
                                  detail::call_content&& content, time_point now) {
  const std::uint32_t index = reserve();
  call_record& record = calls_[index];
  fill(record, id, deadline, content, now);
  return content.is_internal ? step{index, record.reached = phase::passed}
                             : run_before(record, now);
}

intercepted_call& call_table::view_for(call_record& record, std::uint32_t position,
                                       time_point now) {
  intercepted_call& call = record.call;
  call.now_ = now;
  call.key_.interceptor_index = position;
  call.note_ = &notes_[call.key_.index * links_.size() + position];
  return call;
}

call_table::step call_table::run_before(call_record& record, time_point now) {
  while (record.entered < links_.size()) {
    const chain::link& link = chain_->links[record.entered];
    intercepted_call& call = view_for(record, record.entered, now);
    call.note_->fill({});
    std::optional<interception> stop;  // a decision other than to pass
    try {
      interception decision = link.code->before(call);
      if (decision.kind != action::pass) stop = std::move(decision);
    } catch (...) {
      return end(record, report(link, concat({"threw: ", current_exception_text()}), call.ids_),
                 now);
    }
    if (stop && stop->kind != action::delay) return end_early(record, link, *std::move(stop), now);
    ++record.entered;
    if (stop) return hold(record, stop->time, now);
  }
  return {record.call.key_.index, record.reached = phase::passed};
}

bool call_table::run_after(call_record& record, time_point now) {
  bool is_replaced = false;
  while (record.entered > 0) {
    const chain::link& link = chain_->links[--record.entered];
    try {
      interception decision =
          link.code->after(view_for(record, record.entered, now), record.response);
      if (decision.kind == action::pass) continue;
      apply(record, link, std::move(decision));
    } catch (...) {
      record.response.value_ = nullptr;
      record.response.failure_ =
          report(link, concat({"threw: ", current_exception_text()}), record.call.ids_);
    }
    is_replaced = true;
  }
  record.reached = phase::ended;
  return is_replaced;
}

// Makes the response of the call from a decision other than to pass.
void call_table::apply(call_record& record, const chain::link& link, interception decision) const {
  call_response& response = record.response;
  response.value_ = nullptr;
  if (decision.kind == action::reject && decision.reason) {
    link.rejected.Increment();
    response.failure_ = std::move(decision.reason);
    response.failure_.may_have_run = true;  // It may be the error of another call.
    if (response.failure_.cause == failure_cause::unknown)
      response.failure_.cause = failure_cause::validator;
  } else if (decision.kind == action::reject) {
    response.failure_ = report(link, "rejected the call without an error code", record.call.ids_);
  } else if (decision.kind == action::delay) {
    response.failure_ = report(link, "tried to delay a response", record.call.ids_);
  } else if (!decision.value || decision.type == nullptr || *decision.type != *response.type_) {
    response.failure_ = report(link, "responded with a value of another type", record.call.ids_);
  } else {
    link.responded.Increment();
    response.failure_ = {};
    response.value_ = std::move(decision.value);
  }
}

error call_table::report(const chain::link& link, const std::string& problem,
                         const log_context& ids) const {
  const interceptor_context& context = chain_->context;
  link.threw.Increment();
  context.log.error(
      "interceptor_failed",
      {{"interceptor", link.name}, {"target", context.target.name}, {"reason", problem}}, ids);
  return {errc::crashed,
          concat({"the interceptor '", link.name, "' of ", context.target.name, " ", problem})};
}

void call_table::note_visit(call_record& record, const chain::link& link, action outcome,
                            time_point now) {
  if (!record.call.ids_.trace.position.is_recorded()) return;
  if (record.visits.empty() || record.visits.back().interceptor != &link.name)
    record.visits.push_back({.interceptor = &link.name, .start = now, .end = now});
  record.visits.back().end = now;
  record.visits.back().outcome = outcome;
}

call_table::step call_table::end(call_record& record, error failure, time_point now) {
  record.response.failure_ = std::move(failure);
  static_cast<void>(run_after(record, now));
  return {record.call.key_.index, phase::ended};
}

// A late result is never a success.
call_table::step call_table::end_early(call_record& record, const chain::link& link,
                                       interception decision, time_point now) {
  if (decision.kind == action::respond && now >= record.call.deadline_) {
    return end(record, deadline_error(link), now);
  }
  note_visit(record, link, decision.kind, now);
  apply(record, link, std::move(decision));
  static_cast<void>(run_after(record, now));
  return {record.call.key_.index, phase::ended};
}

call_table::step call_table::hold(call_record& record, duration time, time_point now) {
  const std::uint32_t position = record.entered - 1;
  record.may_be_forwarded |= chain_->links[position].may_forward;
  if (held_.size() >= held_limit_) {
    return end(record,
               caused_by(failure_cause::limit,
                         {errc::overloaded, "as many calls wait at interceptors as may",
                          std::chrono::milliseconds(100)}),
               now);
  }
  chain_->links[position].delayed.Increment();
  note_visit(record, chain_->links[position], action::delay, now);
  record.due = std::min(resilience::later(now, std::max(time, duration{0})), record.call.deadline_);
  held_.emplace(record.due, record.call.key_.index);
  link_state& state = links_[position];
  ++state.held;
  if (state.next_tick == time_point::max()) state.next_tick = now;
  return {record.call.key_.index, record.reached = phase::held};
}

void call_table::release(call_record& record) {
  held_.erase({record.due, record.call.key_.index});
  link_state& state = links_[record.entered - 1];
  if (--state.held == 0) state.next_tick = time_point::max();
}

std::optional<call_table::step> call_table::resume(detail::held_call_key key, interception decision,
                                                   time_point now) {
  if (key.index >= calls_.size()) return std::nullopt;
  call_record& record = calls_[key.index];
  if (record.reached != phase::held || record.call.key_.serial != key.serial ||
      record.entered != key.interceptor_index + 1) {
    return std::nullopt;
  }
  release(record);
  const chain::link& link = chain_->links[key.interceptor_index];
  note_visit(record, link, action::delay, now);
  if (now >= record.call.deadline_) return end(record, deadline_error(link), now);
  if (decision.kind == action::pass) return run_before(record, now);
  if (decision.kind == action::delay) return hold(record, decision.time, now);
  return end_early(record, link, std::move(decision), now);
}

std::optional<call_table::step> call_table::cancel(detail::held_call_key key, error reason,
                                                   time_point now) {
  call_record& record = calls_.at(key.index);
  if (record.reached == phase::free || record.call.key_.serial != key.serial) return std::nullopt;
  if (record.reached == phase::passed) return step{key.index, phase::passed};
  release(record);
  return end(record, std::move(reason), now);
}

bool call_table::finish(std::uint32_t index, error failure, detail::any_value value,
                        bool was_accepted, time_point now) {
  call_record& record = calls_[index];
  // The worker of a singleton has no response once its lease has ended.
  if (!failure && !value && record.call.request_)
    failure = {errc::stopping, "the service is moving to another node"};
  if (failure) record.response.failure_ = std::move(failure);
  record.response.value_ = std::move(value);
  record.response.was_accepted_ = was_accepted;
  return run_after(record, now);
}

void call_table::close(std::uint32_t index) {
  call_record& record = calls_[index];
  record.reached = phase::free;
  record.may_be_forwarded = false;
  record.visits.clear();
  record.call.request_ = nullptr;
  record.call.attributes_ = nullptr;
  record.response.value_ = nullptr;
  if (record.response.failure_) record.response.failure_ = {};
  free_.push_back(index);
}

std::vector<call_table::step> call_table::tick(time_point now) {
  std::vector<step> steps;
  while (!held_.empty() && held_.begin()->first <= now) {
    const detail::held_call_key key = calls_[held_.begin()->second].call.key_;
    const step next = resume(key, interception::pass(), now).value();
    if (next.reached != phase::held) steps.push_back(next);
  }
  for (std::uint32_t position = 0; position < links_.size(); ++position) {
    if (links_[position].next_tick <= now) tick_interceptor(position, now, steps);
  }
  return steps;
}

void call_table::tick_interceptor(std::uint32_t position, time_point now,
                                  std::vector<step>& steps) {
  const chain::link& link = chain_->links[position];
  try {
    links_[position].next_tick = link.code->tick(now);
  } catch (...) {
    const error failure = report(link, concat({"threw: ", current_exception_text()}), {});
    for (call_record& record : calls_) {
      if (record.reached != phase::held || record.entered != position + 1) continue;
      release(record);
      steps.push_back(end(record, failure, now));
    }
  }
}

time_point call_table::next_due() const {
  if (held_.empty()) return time_point::max();
  return std::min(held_.begin()->first,
                  std::ranges::min(links_, {}, &link_state::next_tick).next_tick);
}

std::vector<call_table::step> call_table::stop(time_point now) {
  std::vector<step> steps;
  while (!held_.empty()) {
    call_record& record = calls_[held_.begin()->second];
    release(record);
    steps.push_back(end(record, {errc::stopping, "the router is stopping"}, now));
  }
  return steps;
}

}  // namespace troupe::interceptors
