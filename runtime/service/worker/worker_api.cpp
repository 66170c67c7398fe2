// The functions of the public interface for workers (runtime/include/troupe/worker.hpp and keyed.hpp).

#include <troupe/keyed.hpp>
#include <troupe/worker.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

#include "runtime/service/service_host.hpp"
#include "runtime/service/worker/task_scope.hpp"

namespace troupe {

namespace {

worker_timer start_timer(const std::shared_ptr<detail::worker_scope>& scope, duration delay,
                         duration period, worker_timers::function call) {
  if (!call) throw std::invalid_argument("the function of a timer is empty");
  if (!scope) return {};
  // A timer that sets itself again without a delay must not keep its worker from other work.
  const time_point due = scope->now() + std::max(delay, duration{1});
  return {scope, scope->start_timer({.due = due, .period = period, .call = std::move(call)})};
}

}  // namespace

void worker_timer::cancel() const {
  if (const auto scope = scope_.lock()) scope->cancel_timer(id_);
}

worker_timer worker_timers::after(time_limit delay, function call) const {
  return start_timer(scope_.lock(), delay.value, duration{0}, std::move(call));
}

worker_timer worker_timers::every(time_limit period, function call) const {
  if (period.value <= duration{0}) throw std::invalid_argument("a period must be above 0");
  return start_timer(scope_.lock(), period.value, period.value, std::move(call));
}

worker_timers call_context::timers() const {
  if (key_) throw std::logic_error("a keyed worker sets timers with this_key(context).set_timer");
  return worker_timers(scope_);
}

wall_time_point detail::worker_scope::wall_time() {
  const task_scope* const on_node = as_task_scope();
  if (on_node == nullptr) return std::chrono::system_clock::now();
  const tree_parts& parts = on_node->host().parts();
  if (*parts.cluster_time) return (*parts.cluster_time)();
  return parts.is_simulated ? wall_time_point(now().time_since_epoch() + parts.simulated_epoch)
                            : std::chrono::system_clock::now();
}

wall_time_point call_context::wall_time() const { return scope_->wall_time(); }

// `time_point::max()` and `min()` must not overflow.
time_limit key_context::time_until(wall_time_point due) const {
  const wall_time_point now = session_->scope->wall_time();
  return std::clamp(due, now, now + time_limit::century) - now;
}

key_context::key_context(const call_context& context)
    : session_(std::static_pointer_cast<detail::key_session>(context.key())) {
  if (!session_) throw std::logic_error("this_key is for the workers of `add_keyed`");
}

void key_context::add_timer(const std::string& timer_name, duration delay,
                            const std::type_info& type, const detail::any_value& message,
                            bool repeats) const {
  if (repeats && delay <= duration{0}) throw std::invalid_argument("a period must be above 0");
  const detail::any_value request = session_->make_request(type, message);
  if (!request)
    throw std::invalid_argument(
        "the request of a timer must have the type of the service's requests");
  detail::key_timers& timers = session_->all_timers();
  if (timers.size() >= session_->max_timers && !timers.contains(timer_name))
    throw std::length_error("the key has as many timers as keyed_options::max_timers allows");
  timers[timer_name] = {
      .due = session_->scope->now() + delay,
      .request = session_->encode != nullptr ? session_->encode(request) : std::string(),
      .message = session_->encode != nullptr ? nullptr : request,
      .period = repeats ? delay : duration{0}};
}

void key_context::release() const {
  if (session_->may_release && !std::exchange(session_->is_released, true)) session_->release();
}

}  // namespace troupe
