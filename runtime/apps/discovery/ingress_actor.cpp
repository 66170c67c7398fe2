#include "runtime/apps/discovery/ingress_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include <utility>

namespace troupe::detail {

namespace {
constexpr duration review_period = std::chrono::milliseconds(100);
constexpr duration min_tick = std::chrono::milliseconds(1);

discovery_result_ptr as_late(const discovery_result& result, duration elapsed) {
  auto out = std::make_shared<discovery_result>(result);
  out->in_time = false;
  out->elapsed = elapsed;
  return out;
}
}  // namespace

ingress_state::ingress_state(handle::pointer self, dependencies deps)
    : self_(self), deps_(std::move(deps)) {}

ingress_state::~ingress_state() {
  deps_.outcomes.count_failed(open_.size());
  counts_.missed += open_.size();
  if (sla_ && counts_ != sla_counts{}) caf::anon_send(sla_, counts_);
}

error ingress_state::check_rate(const coordinator_job& job, time_point now) {
  if (!deps_.rates) return {};
  const auto [verdict, retry_after] = deps_.rates->take(job.request.client, 1, now);
  switch (verdict) {
    case resilience::rate_limiter::verdict::allowed: break;
    case resilience::rate_limiter::verdict::total_limit:
      return {errc::overloaded, "all clients together ask more often than they may", retry_after};
    case resilience::rate_limiter::verdict::client_limit:
    case resilience::rate_limiter::verdict::never:
      return {errc::rate_limited, "this client asks more often than it may", retry_after};
  }
  return {};
}

// Sets a timer unless there is nothing to do: no open request, no count to send, no rejection to
// review and no overload that may end.
void ingress_state::arm(time_point now) {
  const bool is_load_settled = !deps_.load || (overloaded_ == false && rejected_ == 0);
  const bool idle = open_.empty() && counts_ == sla_counts{} && is_load_settled;
  if (!idle) wake(now);
}

void ingress_state::wake(time_point now) {
  auto due = now + review_period;
  if (const auto next = open_.next_due()) due = std::min(due, *next);
  if (const auto delay = alarm_.set(due, now, min_tick)) {
    deps_.time.send_after(self_, *delay, tick_atom::value);
  }
}

void ingress_state::accept(ingress_request& request) {
  if (closed_) return request.caller->deliver(error{errc::stopping, "the node is stopping"});
  auto& job = request.job;
  const auto now = deps_.time.now(self_);
  if (auto error = check_rate(job, now)) {
    if (error.code == errc::overloaded) {
      ++new_rejections_;
      ++counts_.missed;
      deps_.outcomes.count_failed(1);
    } else {
      deps_.outcomes.count_rate_limited();
    }
    request.caller->deliver(std::move(error));
    return arm(now);
  }
  const pending_request pending{.id = job.request.id,
                                .input = job.input,
                                .accepted = job.accepted,
                                .deadline = job.deadline,
                                .has_short_deadline = request.has_short_deadline};
  const auto key = open_.add({std::move(request.caller)}, job.deadline + ingress_grace);
  self_->request(deps_.router, caf::infinite, std::move(job))
      .then([this, key,
             pending](const discovery_result_ptr& result) { answered(key, pending, result); },
            [this, key, is_short = pending.has_short_deadline](const caf::error& error) {
              failed(key, error, is_short);
            });
  arm(now);
}

void ingress_state::answered(std::uint64_t key, const pending_request& pending,
                             const discovery_result_ptr& result) {
  if (!result || result->id != pending.id || result->input != pending.input) {
    return failed(key, make_error(errc::internal, "the answer was of another request"));
  }
  const auto now = deps_.time.now(self_);
  const bool in_time = now <= pending.deadline;
  // The coordinator may have sent the result in time, but what counts is when the caller gets it.
  const bool answered = in_time || !result->in_time
                            ? open_.answer(key, result)
                            : open_.answer(key, as_late(*result, now - pending.accepted));
  if (!answered) return;  // `tick` has already answered and counted it
  deps_.outcomes.count(*result);
  if (in_time || !pending.has_short_deadline) ++(in_time ? counts_.in_time : counts_.missed);
}

void ingress_state::failed(std::uint64_t key, const caf::error& error, bool has_short_deadline) {
  if (!open_.answer(key, error)) return;
  const auto code = code_of(error);
  // Admission says `overloaded` if even a short queue is too long for the deadline.
  if (has_short_deadline && (code == errc::deadline_exceeded || code == errc::overloaded))
    return deps_.outcomes.count_short_deadline();
  deps_.outcomes.count_failed(1);
  if (code != errc::bad_input && code != errc::stopping) ++counts_.missed;
  if (code == errc::overloaded) ++new_rejections_;
}

// Each incarnation reports its first evaluation in any case, because the previous one may have
// reported another state.
void ingress_state::review_load(time_point now) {
  if (!deps_.load || (overloaded_ && now - reviewed_ < review_period)) return;
  reviewed_ = now;
  deps_.load->record(served_, rejected_, now);
  served_ = rejected_ = 0;
  const bool overloaded = deps_.load->overloaded(now);
  if (overloaded_ == overloaded) return;
  overloaded_ = overloaded;
  if (deps_.on_overload_change) deps_.on_overload_change(overloaded);
}

void ingress_state::tick() {
  const auto now = deps_.time.now(self_);
  static_cast<void>(alarm_.rang(now));
  const auto repeats = deps_.cache ? deps_.cache->take_repeats() : 0;
  counts_.in_time += repeats;
  deps_.outcomes.count_cached(repeats);
  const auto before = open_.size();
  open_.sweep(now);
  counts_.missed += before - open_.size();
  deps_.outcomes.count_failed(before - open_.size());
  served_ += counts_.in_time + counts_.missed - new_rejections_;
  rejected_ += std::exchange(new_rejections_, 0);
  review_load(now);
  if (sla_ && counts_ != sla_counts{}) self_->send(sla_, counts_);
  counts_ = {};
  arm(now);
}

ingress_state::handle::behavior_type ingress_state::make_behavior() {
  // The first timer is set at once: the load that the previous incarnation reported may have
  // changed, and it may have left cached answers that are not counted yet.
  wake(deps_.time.now(self_));
  return {
      [this](ingress_request& order) { accept(order); },
      [this](close_atom) {
        closed_ = true;
        while (const auto key = open_.first_due(time_point::max())) {
          open_.answer(*key, make_error(errc::stopping, "the node is stopping"));
        }
      },
      [this](repeated_atom) { wake(deps_.time.now(self_)); },
      [this](rejected_atom) {
        ++rejected_;
        wake(deps_.time.now(self_));
      },
      [this](const sla_route& route) { sla_ = route.actor; },
      [this](const new_rate_limits& limits) { deps_.rates = limits.limiter; },
      [this](tick_atom) { tick(); },
  };
}

}  // namespace troupe::detail
