#include "runtime/service/policies/breaker_gate.hpp"

#include <troupe/module/external_request.hpp>

#include <algorithm>
#include <cmath>
#include <utility>

#include "actors/breaker/circuit_breaker_metrics.hpp"
#include "messages/breaker.hpp"
#include "messages/failure_rules.hpp"
#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/calls/short_deadline.hpp"
#include "runtime/service/policies/service_metrics.hpp"

namespace troupe::detail {

namespace {

constexpr std::size_t max_batch_calls = 64;
constexpr duration report_period = std::chrono::milliseconds(100);
constexpr duration caller_memory = std::chrono::seconds(10);
constexpr duration permit_time = std::chrono::seconds(1);

struct permit_note {
  breaker_permit permit;
  time_point entered;
  std::uint64_t question = 0;  // The permit is that of this question.
};

}  // namespace

breaker_gate::breaker_gate(std::string service, const service_options& options,
                           metric_registry& registry, bool has_keys)
    : service_(std::move(service)),
      rules_(options.breaker),
      promised_latency_(options.objective.latency),
      metrics_(
          std::make_shared<resilience::circuit_breaker_metrics>(registry.registry(), service_)),
      keys_(has_keys ? std::make_unique<failing_keys>(rules_.open_time) : nullptr) {}

void breaker_gate::note_permit(intercepted_call& call, const breaker_permit& permit) {
  call.set_note(permit_note{permit, call.now()});
}

interception breaker_gate::before(intercepted_call& call) {
  const breaker_permit permit = closed_permit();
  note_permit(call, permit);
  if (permit.generation != 0) return interception::pass();
  lock hold(lock_);
  if (call.origin().source == call_origin::kind::caller) last_asking_caller_ = call.now();
  if (needs_no_permit(call)) return interception::pass();
  const breaker_view& view = published_.view;
  const auto permission = view.permission_at(call.now());
  const bool is_clear = backlog_.changes == 0 && permission == breaker_view::permission::rejected;
  // A key that is spared asks too, because its success as a probe closes the breaker.
  const bool is_spared = view.state != breaker_state::forced_open && spares_key(call);
  if (!is_clear && call.deadline() > call.now()) return ask(call, is_spared, hold);
  if (is_spared || permission == breaker_view::permission::allowed) return interception::pass();
  return rejection(view.state == breaker_state::forced_open
                       ? rules_.open_time
                       : std::max(view.retry_at - call.now(), duration{0}));
}

// The caller of these two has the lock.
bool breaker_gate::needs_no_permit(const intercepted_call& call) const {
  if (published_.view.state == breaker_state::forced_open) return false;
  const auto* const keyed = envelope_of<key_envelope>(call.shared_request());
  if (call.is_admitted() && (keyed == nullptr || !keyed->is_answer)) return true;
  const bool is_open =
      published_.view.permission_at(call.now()) == breaker_view::permission::rejected;
  if (call.origin().source == call_origin::kind::caller) return has_background_failed_ && is_open;
  return !is_open && call.origin().is_repeated && call.now() < last_asking_caller_ + caller_memory;
}

bool breaker_gate::spares_key(const intercepted_call& call) const {
  const auto* const keyed = keys_ ? envelope_of<key_envelope>(call.shared_request()) : nullptr;
  return keyed != nullptr && !keys_->holds_back(keyed->key(), keyed->has_state, call.now());
}

interception breaker_gate::rejection(duration retry_after) const {
  const char* const reason = published_.view.state == breaker_state::forced_open
                                 ? "an operator has ordered it"
                                 : "many of its latest requests failed or were slow";
  return interception::reject(
      caused_by(failure_cause::breaker,
                {errc::unavailable,
                 "the circuit breaker of the service '" + service_ + "' is open, because " + reason,
                 retry_after}));
}

interception breaker_gate::ask(intercepted_call& call, bool is_spared, lock& hold) {
  const std::uint64_t id = ++last_question_;
  permits_[id] = {};
  call.set_note(permit_note{{}, call.now(), id});
  const bool may_pass =
      is_spared || (has_background_failed_ && call.origin().source == call_origin::kind::caller);
  bool is_sent = false;
  flush(hold, [&](const caf::actor& actor) {
    is_sent = true;
    send_request(
        actor.home_system(), actor,
        std::bind_front(&breaker_gate::grant, shared_from_this(), id, may_pass, call.handle()),
        permit_request{call.deadline()});
  });
  return is_sent ? interception::delay(std::min(permit_time, (call.deadline() - call.now()) / 2))
                 : interception::pass();
}

void breaker_gate::grant(std::uint64_t id, bool may_pass, const held_call& call,
                         const caf::type_erased_tuple* response) {
  if (response == nullptr || !response->match_elements<permit_response>()) return call.resume();
  const auto& [granted, retry_after] = response->get_as<permit_response>(0);
  lock hold(lock_);
  if (!granted && may_pass && published_.view.state != breaker_state::forced_open) {
    hold.unlock();
    return call.resume();
  }
  if (!granted) {
    interception verdict = rejection(retry_after);
    hold.unlock();
    return call.resume(std::move(verdict));
  }
  const auto open = permits_.find(id);
  if (open == permits_.end()) return give_back(hold, {*granted, {call_outcome::ignored}});
  open->second = *granted;
  hold.unlock();
  call.resume();
}

void breaker_gate::give_back(lock& hold, const permit_return& returned) {
  flush(hold, [&](const caf::actor& actor) { caf::anon_send(actor, returned); }, true);
}

// A call that was not accepted says nothing about the workers.
interception breaker_gate::after(const intercepted_call& call, const call_response& response) {
  auto note = call.note<permit_note>();
  if (note.question != 0) {
    const std::lock_guard hold(lock_);
    note.permit = permits_.extract(note.question).mapped();
  }
  const bool counts = response.was_accepted() &&
                      !has_missed_short_deadline(call, response, promised_latency_) &&
                      !is_expired_wait(call.shared_request(), response.failure());
  const duration excused = counts && !response.failure() ? excused_wait_ : duration{0};
  count(note.permit, call.origin(), call.shared_request(),
        counts ? evidence_in(response.failure()) : call_outcome::ignored,
        call.now() - note.entered - excused, call.now());
  return interception::pass();
}

void breaker_gate::count(const breaker_permit& permit, const call_origin& origin,
                         const any_value& request, call_outcome outcome, duration elapsed,
                         time_point now) {
  if (origin.source == call_origin::kind::caller && outcome != call_outcome::ignored)
    serves_callers_until_ = outcome == call_outcome::succeeded ? now + caller_memory : time_point{};
  if (keys_) count_for_key(request, outcome, now);
  const bool is_good = outcome == call_outcome::succeeded &&
                       (rules_.slow_call == duration{0} || elapsed <= rules_.slow_call);
  const bool counts =
      is_good || (outcome != call_outcome::ignored && counts_bad_call(origin, request, now));
  if (counts) ++counted_calls_;
  if (is_good && is_flawless_ && now < next_report_) {
    ++skipped_calls_;
  } else if (permit.generation != 0) {
    report(permit, {counts ? outcome : call_outcome::ignored, elapsed}, counts && !is_good, now);
  }
}

[[gnu::noinline]] void breaker_gate::count_for_key(const any_value& request, call_outcome outcome,
                                                   time_point now) {
  const bool is_closed = closed_permit().generation != 0;
  if (is_closed) keys_->record_closing();
  const auto* const keyed = is_closed ? nullptr : envelope_of<key_envelope>(request);
  if (outcome == call_outcome::succeeded) {
    keys_->record_success(keyed != nullptr ? keyed->name : nullptr, now);
  } else if (outcome != call_outcome::ignored && keyed != nullptr && !keyed->depends_on_key &&
             keyed->open_key_calls == 0) {
    keys_->record_failure(keyed->key(), now);
  }
}

// More than a window of them change nothing but the metrics.
void breaker_gate::count_successes(const own_successes& successes, time_point now) {
  const call_origin origin{.source = successes.has_caller ? call_origin::kind::caller
                                                          : call_origin::kind::send};
  const std::uint64_t shown = std::min<std::uint64_t>(successes.count, rules_.calls);
  counted_calls_ += successes.count - shown;
  skipped_calls_ += static_cast<std::uint32_t>(successes.count - shown);
  for (std::uint64_t index = 0; index < shown; ++index)
    count(closed_permit(), origin, nullptr, call_outcome::succeeded, duration{0}, now);
}

[[gnu::noinline]] bool breaker_gate::counts_bad_call(const call_origin& origin,
                                                     const any_value& request, time_point now) {
  const bool is_background = origin.source != call_origin::kind::caller;
  if (origin.is_repeated || (is_background && now < serves_callers_until_) || is_repeated(request))
    return false;
  has_background_failed_ = is_background;
  return true;
}

bool breaker_gate::is_repeated(const any_value& request) {
  const auto* keyed = envelope_of<key_envelope>(request);
  if (keyed == nullptr) return false;
  if (keyed->open_key_calls > 0 || keyed->depends_on_key) return true;
  std::erase_if(bad_keys_,
                [this](const auto& bad) { return bad.second + rules_.calls <= counted_calls_; });
  return !bad_keys_.emplace(std::hash<std::string>()(keyed->key()), counted_calls_).second;
}

[[gnu::noinline]] void breaker_gate::report(const breaker_permit& permit, call_sample sample,
                                            bool is_bad, time_point now) {
  metrics_->ended(call_outcome::succeeded, std::exchange(skipped_calls_, 0));
  lock hold(lock_);
  if (permit.probe != 0 || (!batch_.calls.empty() && batch_.generation != permit.generation))
    return give_back(hold, {permit, sample});
  batch_.generation = permit.generation;
  batch_.calls.push_back(sample);
  ++backlog_.calls;
  bad_in_batch_ = is_bad ? 1 : 0;
  backlog_.bad_calls += bad_in_batch_;
  if (!is_bad && batch_.calls.size() < max_batch_calls && now < next_report_ && !may_have_opened())
    return;
  next_report_ = now + report_period;
  flush(hold);
}

// Sends the batch, the question, and a query whose response confirms both. Releases the lock.
breaker_gate::confirmation breaker_gate::flush(
    lock& hold, const std::function<void(const caf::actor&)>& question, bool may_change) {
  const backlog sent{batch_.calls.size(), std::exchange(bad_in_batch_, 0), may_change ? 1U : 0U};
  call_samples samples = std::exchange(batch_, {});
  backlog_.changes += sent.changes;
  update();
  const auto actor = caf::actor_cast<caf::actor>(actor_);
  hold.unlock();
  auto confirmed = std::make_shared<awaited_value<bool>>();
  const auto confirm = [self = shared_from_this(), sent,
                        confirmed](const caf::type_erased_tuple* response) {
    const bool has_status = response != nullptr && response->match_elements<breaker_status>();
    if (has_status) self->publish(response->get_as<breaker_status>(0));
    const std::lock_guard again(self->lock_);
    self->backlog_.calls -= sent.calls;
    self->backlog_.bad_calls -= sent.bad_calls;
    self->backlog_.changes -= sent.changes;
    self->update();
    confirmed->set(has_status);
  };
  if (!actor) {
    confirm(nullptr);
    return confirmed;
  }
  if (sent.calls > 0) caf::anon_send(actor, std::move(samples));
  if (question) question(actor);
  send_request(actor.home_system(), actor, confirm, breaker_query{});
  return confirmed;
}

// It assumes the worst: that no bad call has left the window, and that each new one has failed and was slow.
bool breaker_gate::may_have_opened() const {
  if (backlog_.calls == 0 || published_.calls + backlog_.calls < rules_.minimum_calls) return false;
  const auto calls = static_cast<double>(published_.calls);
  const auto max_rate = [&](double rate) {
    return (std::round(rate * calls) + static_cast<double>(backlog_.bad_calls)) /
           std::max({calls, static_cast<double>(rules_.minimum_calls), 1.0});
  };
  return max_rate(published_.failure_rate) >= published_.failure_threshold ||
         max_rate(published_.slow_rate) >= published_.slow_threshold;
}

void breaker_gate::update() {
  const breaker_state state = published_.view.state;
  const bool is_closed =
      backlog_.changes == 0 && (state == breaker_state::forced_closed ||
                                (state == breaker_state::closed && !may_have_opened()));
  closed_generation_ = is_closed ? published_.view.generation : 0;
  is_flawless_ = is_closed && backlog_.bad_calls == 0 && published_.calls == rules_.calls &&
                 published_.failure_rate == 0 && published_.slow_rate == 0;
}

void breaker_gate::attach(const caf::actor& actor) {
  const std::lock_guard hold(lock_);
  actor_ = caf::actor_cast<caf::actor_addr>(actor);
}

void breaker_gate::publish(const breaker_status& latest) {
  lock hold(lock_);
  const bool is_new = latest.view.generation > published_.view.generation;
  if (latest.view.generation >= published_.view.generation) published_ = latest;
  update();
  hold.unlock();
  const breaker_state state = latest.view.state;
  const bool is_closed = state == breaker_state::closed || state == breaker_state::forced_closed;
  if (is_new && is_closed && at_closing_) at_closing_();
}

breaker_status breaker_gate::status() const {
  const std::lock_guard hold(lock_);
  return published_;
}

breaker_gate::confirmation breaker_gate::refresh() {
  lock hold(lock_);
  return backlog_.calls + backlog_.changes == 0 ? nullptr : flush(hold);
}

breaker_gate::confirmation breaker_gate::apply(breaker_order order) {
  lock hold(lock_);
  return flush(hold, [order](const caf::actor& actor) { caf::anon_send(actor, order); }, true);
}

}  // namespace troupe::detail
