#include "chaos/discovery/simulator/peers.hpp"

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <utility>

namespace troupe::chaos {

namespace {
// After the deadline the other node may still answer by its own rules. After this time it is no
// longer waited for.
constexpr duration response_grace = 4 * routing::coordinator_grace;
}  // namespace

peer_ingress_state::peer_ingress_state(handle::pointer self,
                                       std::shared_ptr<const detail::node_directory> directory,
                                       actor_clock time)
    : self_(self), directory_(std::move(directory)), time_(std::move(time)) {}

peer_ingress_state::handle::behavior_type peer_ingress_state::make_behavior() {
  return {[this](peer_request& request) -> caf::result<discovery_result_ptr> {
    const auto coordinator_router = directory_->coordinator_router();
    if (!coordinator_router) return make_error(errc::unavailable, "the node is starting");
    const auto now = time_.now(self_);
    auto promise = self_->make_response_promise<discovery_result_ptr>();
    self_
        ->request(coordinator_router, caf::infinite,
                  coordinator_job{.request = std::move(request.request),
                                  .input = request.input,
                                  .accepted = now,
                                  .deadline = now + request.remaining})
        .then([promise](const discovery_result_ptr& result) mutable { promise.deliver(result); },
              [promise](const caf::error& error) mutable { promise.deliver(error); });
    return promise;
  }};
}

void peer_client_state::on_result(std::uint64_t key, const sent_request& request,
                                  const discovery_result_ptr& result) {
  if (!result || result->id != request.id || result->input != request.input) {
    open_.answer(key, make_error(errc::internal, "the answer was of another request"));
    return;
  }
  if (time_.now(self_) <= request.deadline || !result->in_time) {
    open_.answer(key, result);
    return;
  }
  auto late_result = std::make_shared<discovery_result>(*result);
  late_result->in_time = false;
  open_.answer(key, discovery_result_ptr(std::move(late_result)));
}

void peer_client_state::send(forward_request& forwarded) {
  const auto now = time_.now(self_);
  const auto remaining = forwarded.deadline - now;
  if (remaining <= duration{0}) {
    return forwarded.caller->deliver(
        error{errc::deadline_exceeded, "the deadline had passed before it was forwarded"});
  }
  const sent_request request{forwarded.request.id, forwarded.input, forwarded.deadline};
  const auto key = open_.add({std::move(forwarded.caller)}, forwarded.deadline + response_grace);
  self_
      ->request(forwarded.to, caf::infinite,
                peer_request{std::move(forwarded.request), forwarded.input, remaining})
      .then([this, key,
             request](const discovery_result_ptr& result) { on_result(key, request, result); },
            [this, key](const caf::error& error) { open_.answer(key, error); });
  arm(now);
}

// One timer is set for the earliest timeout. If an earlier one is added, it gets another timer. The
// delay has a minimum, because a clock that runs fast could otherwise set new timers without ever
// reaching the timeout.
void peer_client_state::arm(time_point now) {
  constexpr duration min_delay = std::chrono::milliseconds(1);
  if (open_.empty()) return;
  const auto due = std::max(now + min_delay, *open_.next_due());
  if (next_wake_up_ <= due) return;
  next_wake_up_ = due;
  ++pending_timers_;
  time_.send_after(self_, due - now, tick_atom::value);
}

void peer_client_state::tick() {
  const auto now = time_.now(self_);
  --pending_timers_;
  // If the rate of the clock has changed, it may show less time than the timer has waited for.
  if (now >= next_wake_up_ || pending_timers_ == 0) next_wake_up_ = time_point::max();
  open_.sweep(now);
  arm(now);
}

peer_client_state::handle::behavior_type peer_client_state::make_behavior() {
  return {[this](forward_request& forwarded) { send(forwarded); }, [this](tick_atom) { tick(); }};
}

}  // namespace troupe::chaos
