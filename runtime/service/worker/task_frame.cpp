#include <troupe/service.hpp>
#include <troupe/task_frame.hpp>

#include <algorithm>
#include <atomic>
#include <utility>

#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/worker/service_worker_actor.hpp"

namespace troupe::detail {

namespace {

std::unique_ptr<const call_context> derived_context(const call_context& base, time_point deadline,
                                                    shared_attributes attributes) {
  auto out = std::make_unique<call_context>(base.id(), base.trace(), deadline, base.scope(),
                                            std::move(attributes), base.origin());
  out->set_open_request_key(base.open_request_key());
  return out;
}

shared_attributes without_cancellation(const shared_attributes& attributes) {
  call_attributes out = or_defaults(attributes);
  out.cancel = {};
  return std::make_shared<const call_attributes>(std::move(out));
}

void interrupt(suspension::state& wait, errc code, const char* reason) {
  if (auto* frame = std::exchange(wait.frame, nullptr)) frame->interrupt({code, reason});
}

/// What can end a sleep.
struct sleep_triggers {
  sleep_triggers(worker_timer started, const std::stop_token& cancel,
                 std::function<void()> on_cancel)
      : alarm(std::move(started)), cancellation(cancel, std::move(on_cancel)) {}
  sleep_triggers(const sleep_triggers&) = delete;
  sleep_triggers& operator=(const sleep_triggers&) = delete;
  ~sleep_triggers() { alarm.cancel(); }

  worker_timer alarm;
  std::stop_callback<std::function<void()>> cancellation;
};

/// Resumes the frame at `end`. A cancellation or an earlier deadline interrupts it.
void wait_until(time_point end, const std::shared_ptr<suspension::state>& wait,
                const char* late_reason) {
  const call_context& context = wait->frame->context();
  const std::uint64_t key = context.open_request_key();
  const auto ring = [wait, late_reason, is_late = end >= context.deadline()](call_context&) {
    if (wait->frame == nullptr) return;
    // A busy worker rings late, when nobody may wait for the rest of the work.
    const call_context& sleeper = wait->frame->context();
    if (is_late || sleeper.now() > sleeper.deadline())
      return interrupt(*wait, errc::deadline_exceeded, late_reason);
    if (sleeper.cancelled()) return interrupt(*wait, errc::cancelled, "the call was cancelled");
    std::exchange(wait->frame, nullptr)->resume();
  };
  const auto cancel = [wait, scope = context.scope(), key] {
    scope->post(key, [wait] { interrupt(*wait, errc::cancelled, "the call was cancelled"); });
  };
  const auto id = context.scope()->start_timer(
      {.due = std::min(end, context.deadline()), .open_request_key = key, .call = ring});
  wait->cleanup = std::make_shared<sleep_triggers>(worker_timer(context.scope(), id),
                                                   context.attributes().cancel, cancel);
}

/// The result may be called once, on any thread.
std::move_only_function<void(any_result)> resumer_of(std::shared_ptr<suspension::state> wait,
                                                     std::atomic<std::uint32_t>* open = nullptr) {
  if (open != nullptr) open->fetch_add(1, std::memory_order_relaxed);
  const call_context& context = wait->frame->context();
  return [wait = std::move(wait), open, scope = context.scope(),
          key = context.open_request_key()](any_result&& response) mutable {
    if (open != nullptr) open->fetch_sub(1, std::memory_order_relaxed);
    wait->response.emplace(std::move(response));
    scope->post_to(key, &suspension::state::resume, std::move(wait));
  };
}

class callback_response final : public late_response {
 public:
  explicit callback_response(std::move_only_function<void(any_result)> resume)
      : resume_(std::move(resume)) {}
  ~callback_response() override {
    if (!delivered_) resume_(error{errc::unavailable, "the callback was dropped without a call"});
  }

  void deliver(any_result response) override {
    if (!delivered_.exchange(true)) resume_(std::move(response));
  }

 private:
  std::move_only_function<void(any_result)> resume_;
  std::atomic<bool> delivered_ = false;
};

}  // namespace

[[gnu::noinline]] void task_frame::derive_context() {
  const call_context& inherited = *context_;
  const time_point end = deadline_after(inherited.now(), max_time.value_or(duration::max()));
  const shared_attributes attributes = inherited.nested_attributes();
  own_context_ = is_shielded
                     ? derived_context(inherited, end, without_cancellation(attributes))
                     : derived_context(inherited, std::min(end, inherited.deadline()), attributes);
  context_ = own_context_.get();
}

bool task_frame::start(const call_context& inherited, continuation on_end) {
  context_ = &inherited;
  on_end_ = on_end;
  if (max_time && (steps == nullptr || is_shielded)) derive_context();
  if (steps == nullptr) {
    std::construct_at(&call_, inherited.as_running());
    run();
    return handle.done();
  }
  try {
    return steps->start(*this);
  } catch (...) {
    unhandled_exception();
    return true;
  }
}

[[gnu::flatten]] void task_frame::resume_parent(void* parent, task_frame& /*ended*/) {
  static_cast<task_frame*>(parent)->resume();
}

void task_frame::resume() {
  if (steps == nullptr) {
    run();
    if (!handle.done()) return;
  } else {
    try {
      steps->finish(*this);
    } catch (...) {
      unhandled_exception();
    }
  }
  on_end_.call(on_end_.owner, *this);
}

void task_frame::interrupt(error reason) {
  interruption = std::make_unique<const error>(std::move(reason));
  on_end_.call(on_end_.owner, *this);
}

[[gnu::flatten]] void suspension::state::resume(void* wait) {
  if (task_frame* const caller = std::exchange(static_cast<state*>(wait)->frame, nullptr))
    caller->resume();
}

void awaited_sleep::begin(task_frame& frame) {
  state_ = std::make_shared<state>(frame);
  wait_until(frame.context().now() + std::max(time_, duration{1}), state_,
             "the deadline ended a sleep");
}

void awaited_call::begin(task_frame& frame) {
  plan_.client->send_awaited(plan_, frame, state_);
  if (!state_) send(frame);
}

[[gnu::noinline]] void awaited_call::send(task_frame& frame) {
  state_ = make_transient<state>(frame);
  const call_context& context = frame.context();
  const awaiting_key awaiting(context.key().get());
  outgoing_request request = nested_request(small_value::lasting(std::move(plan_.request)), context,
                                            plan_.attributes, true);
  if (frame.max_time) {
    request.sent = context.now();
    request.deadline = std::min(request.deadline, deadline_after(request.sent, *frame.max_time));
  }
  plan_.client->send(std::move(request), resumer_of(state_, context.scope()->awaited_calls));
}

void awaited_reply::begin(task_frame& frame) {
  state_ = std::make_shared<state>(frame);
  const call_context& context = frame.context();
  wait_until(time_point::max(), state_, "no callback before the deadline");
  if (!context.cancelled() && context.now() < context.deadline())
    start_(std::make_shared<callback_response>(resumer_of(state_)));
}

bool task_join::begin(task_frame& parent) {
  parent_ = &parent;
  if (turn_output* const output = turn_output::of_thread) output->release_for_wait();
  return children_.empty() || begin_next();
}

// A race has no window, since any of its tasks may be the one that wins.
bool task_join::begin_next() {
  constexpr std::size_t max_open_calls = 5000;  // half of the usual `waiting_limit`
  const call_context& inherited = parent_->context();
  const auto on_end = [](void* owner, task_frame& ended) {
    task_join& join = *static_cast<task_join*>(owner);
    if (join.count_end(ended) || join.begin_next()) join.parent_->resume();
  };
  while (begun_ < children_.size() && (open_calls_ < max_open_calls || wins_ != nullptr)) {
    runner& each = children_[begun_++];
    if (wins_ != nullptr) {
      each.cancellation = {};
      const auto own = std::make_shared<const call_attributes>(
          call_attributes{.cancel = each.cancellation.get_token()});
      each.context = derived_context(inherited, inherited.deadline(),
                                     merged(own, inherited.nested_attributes()));
    }
    task_frame& frame = *each.frame;
    open_calls_ += frame.steps != nullptr ? 1 : 0;
    if (frame.start(each.context ? *each.context : inherited, {on_end, this}) && count_end(frame))
      return true;
  }
  return false;
}

bool task_join::count_end(task_frame& ended) {
  last_ = &ended;
  open_calls_ -= ended.steps != nullptr ? 1 : 0;
  return ++ended_ == children_.size() || ended.thrown || (wins_ != nullptr && wins_(ended));
}

void task_join::rethrow_any() const {
  if (last_ != nullptr && last_->thrown) std::rethrow_exception(last_->thrown);
}

task_frame& task_join::end_race() {
  for (runner& each : children_) {
    if (each.frame.get() == last_) continue;
    each.cancellation.request_stop();
    each.frame.reset();
  }
  return *last_;
}

void task_set::start(position added) {
  added->owner = this;
  added->own_position = added;
  const auto on_end = [](void* ended, task_frame&) {
    const handler& own = *static_cast<const handler*>(ended);
    own.owner->finish(own.own_position);
  };
  if (added->frame->start(added->context, {on_end, &*added})) finish(added);
}

// After an exception the handler stays, so that nothing responds before the worker has ended.
void task_set::finish(position ended) {
  if (ended->frame->thrown) {
    if (task_scope* const scope = scope_of(ended->context)) scope->has_failed_task = true;
  }
  any_result response = ended->take(*ended->frame);
  const auto target = std::move(ended->response);
  open_.erase(ended);
  target->deliver(std::move(response));
}

}  // namespace troupe::detail
