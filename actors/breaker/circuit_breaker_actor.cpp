#include "actors/breaker/circuit_breaker_actor.hpp"

#include <algorithm>
#include <utility>

namespace troupe::resilience {

namespace {

constexpr duration max_tick = std::chrono::milliseconds(100);
constexpr duration min_tick = std::chrono::milliseconds(1);

circuit_breaker::permit to_core_permit(const breaker_permit& granted) {
  return {granted.generation, {granted.probe}};
}

}  // namespace

void log_change(const logger& log, const std::string& dependency,
                const circuit_breaker::change& change) {
  log.warn("breaker_changed", {{"dependency", dependency},
                               {"from", std::string(to_string(change.from))},
                               {"to", std::string(to_string(change.to))},
                               {"failure_rate", std::to_string(change.failure_rate)},
                               {"slow_rate", std::to_string(change.slow_rate)}});
}

circuit_breaker_state::circuit_breaker_state(handle::pointer self, dependencies deps)
    : self_(self), deps_(std::move(deps)) {
  self_->set_down_handler([this](const caf::down_msg& message) { caller_gone(message.source); });
  deps_.metrics->show(deps_.breaker->current_state());
}

permit_response circuit_breaker_state::permit_for(const permit_request& request,
                                                  const caf::strong_actor_ptr& caller) {
  const auto now = deps_.time.now(self_);
  auto answer = deps_.breaker->try_acquire(now, request.deadline);
  publish(answer.changed);
  arm(now);
  if (!answer.granted) {
    deps_.metrics->refused();
    return {{}, answer.retry_after};
  }
  const breaker_permit granted{answer.granted->generation, answer.granted->probe.value};
  if (granted.probe != 0)
    (*deps_.permit_holders)[granted.probe] = caf::actor_cast<caf::actor_addr>(caller);
  return {granted, {}};
}

void circuit_breaker_state::count(const call_samples& calls) {
  const auto now = deps_.time.now(self_);
  for (const auto& call : calls.calls) {
    deps_.metrics->ended(call.outcome);
    publish(deps_.breaker->record({calls.generation, {}}, call.outcome, call.elapsed, now,
                                  call.expected));
  }
}

void circuit_breaker_state::take_back(const permit_return& returned) {
  deps_.permit_holders->erase(returned.permit.probe);
  const auto& [outcome, elapsed, expected] = returned.call;
  deps_.metrics->ended(outcome);
  const auto now = deps_.time.now(self_);
  publish(deps_.breaker->record(to_core_permit(returned.permit), outcome, elapsed, now, expected));
}

breaker_status circuit_breaker_state::apply(breaker_order order) {
  const auto now = deps_.time.now(self_);
  const auto change = deps_.breaker->apply(order, now);
  publish(change);
  // The breaker has begun to count anew, and ignores callers that do not know of it.
  if (!change) tell_watchers();
  return deps_.breaker->status(now);
}

void circuit_breaker_state::caller_gone(const caf::actor_addr& caller) {
  std::erase_if(watchers_, [&](const auto& watcher) { return watcher.address() == caller; });
  std::vector<std::uint64_t> held;
  for (const auto& [probe, holder] : *deps_.permit_holders) {
    if (holder == caller) held.push_back(probe);
  }
  const auto generation = deps_.breaker->generation();
  for (const auto probe : held) take_back({{generation, probe}, {call_outcome::ignored, {}}});
}

void circuit_breaker_state::tick() {
  const auto now = deps_.time.now(self_);
  publish(deps_.breaker->tick(now));
  std::erase_if(*deps_.permit_holders,
                [this](const auto& holder) { return !deps_.breaker->expects(holder.first); });
  arm(now);
}

// Only a half-open breaker needs a timer.
void circuit_breaker_state::arm(time_point now) {
  const auto due = deps_.breaker->next_due();
  if (armed_ || !due) return;
  armed_ = true;
  deps_.time.send_after(self_, std::clamp(*due - now, min_tick, max_tick), tick_atom::value);
}

void circuit_breaker_state::publish(const std::optional<circuit_breaker::change>& change) {
  deps_.metrics->lost(deps_.breaker->probes_lost());
  if (!change) return;
  deps_.permit_holders->clear();  // permits are valid only in the state that granted them
  deps_.metrics->changed(change->to);
  if (deps_.on_change) deps_.on_change(*change);
  tell_watchers();
}

void circuit_breaker_state::tell_watchers() {
  for (const auto& watcher : watchers_) {
    self_->send(watcher, breaker_update{deps_.stage, deps_.breaker->view()});
  }
}

// Callers that got their permits from the previous incarnation may have ended in the meantime.
void circuit_breaker_state::watch_holders() {
  std::vector<caf::actor_addr> dead_holders;
  for (const auto& [probe, holder] : *deps_.permit_holders) {
    if (const auto caller = caf::actor_cast<caf::strong_actor_ptr>(holder)) {
      self_->monitor(caller);
    } else {
      dead_holders.push_back(holder);
    }
  }
  for (const auto& holder : dead_holders) caller_gone(holder);
}

circuit_breaker_state::handle::behavior_type circuit_breaker_state::make_behavior() {
  watch_holders();
  arm(deps_.time.now(self_));
  return {
      [this](const watch_breaker& request) {
        self_->monitor(request.watcher);
        watchers_.push_back(request.watcher);
        self_->send(request.watcher, breaker_update{deps_.stage, deps_.breaker->view()});
      },
      [this](const permit_request& request) {
        return permit_for(request, self_->current_sender());
      },
      [this](const call_samples& calls) { count(calls); },
      [this](const permit_return& returned) { take_back(returned); },
      [this](breaker_query) { return deps_.breaker->status(deps_.time.now(self_)); },
      [this](breaker_order order) { return apply(order); },
      [this](tick_atom) {
        armed_ = false;
        tick();
      },
  };
}

}  // namespace troupe::resilience
