#include "runtime/cluster/topics/topic_subscription.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/resilience/retry_backoff.hpp>

#include "messages/failure_rules.hpp"

namespace troupe::cluster {
namespace {

// Like a send, an event outwaits overload, a limit and a breaker. It never reaches a handler twice.
std::optional<duration> pause_after(const error& problem, std::uint32_t rejections) {
  using namespace std::chrono_literals;
  const bool may_pass = problem.code == errc::overloaded || problem.code == errc::rate_limited ||
                        is_caused_by(failure_cause::breaker, problem);
  if (!problem || problem.may_have_run || !may_pass) return std::nullopt;
  return std::clamp<duration>(problem.retry_after,
                              resilience::exponential_backoff(1ms, 1s, rejections + 1), 1s);
}

void count_outcome(const topic_parts& parts, const std::string& path, const error& problem) {
  if (!problem) return parts.count_delivered();
  parts.count_dropped(problem.code == errc::stopping ? topic_drop::stopped : topic_drop::failed, 1,
                      path, problem.text);
}

}  // namespace

result<success> topic_subscription::operator()(const wire::TopicRequest& batch,
                                               call_context& context) {
  if (error problem = parts_->check_type(parts_->type.message_name, batch.type())) return problem;
  scope_ = context.scope();
  for (const std::string& event : batch.events()) {
    if (!buffer_.push(event)) parts_->count_dropped(topic_drop::full, 1, path_);
    deliver_waiting();
  }
  return success{};
}

void topic_subscription::deliver_waiting() {
  while (!buffer_.empty() && open_calls_ < settings_.concurrent) {
    const detail::any_result event = decode(parts_->type, buffer_.pop());
    if (!event) {
      count_outcome(*parts_, path_, event.error());
      continue;
    }
    if (!held_) held_ = parts_->hold_events();
    ++open_calls_;
    deliver({*event, detail::deadline_after(parts_->hub->now(), settings_.deadline)});
  }
  if (open_calls_ == 0) held_.reset();
}

void topic_subscription::end_call() {
  --open_calls_;
  deliver_waiting();
}

void topic_subscription::deliver_later(const delivery& rejected, duration pause) {
  ++paused_;
  timers_.after(pause, [this, rejected](call_context& /*context*/) {
    --paused_;
    deliver({rejected.event, rejected.deadline, rejected.rejections + 1});
  });
}

void topic_subscription::deliver(const delivery& next) {
  const auto done = [this, parts = parts_, path = path_, scope = scope_,
                     next](const error& problem) {
    const std::optional<duration> pause = pause_after(problem, next.rejections);
    if (pause && parts->hub->now() + *pause < next.deadline)
      return scope->post(0, [this, next, delay = *pause] { deliver_later(next, delay); });
    count_outcome(*parts, path, problem);
    scope->post(0, [this] { end_call(); });
  };
  detail::outgoing_request request = parts_->accepted_request(next.event);
  // An event is background work, so its failures open no breaker against callers.
  request.origin = {.source = detail::call_origin::kind::item, .is_nested = true};
  try {
    receive_(std::move(request), settings_.deadline, done);
  } catch (...) {  // A crash would cost the whole buffer.
    done({errc::crashed, "key_of threw: " + text_of(std::current_exception())});
  }
}

}  // namespace troupe::cluster
