#include "runtime/apps/discovery/pending_answer.hpp"

namespace troupe {

namespace {
// Longer than the coordinator, its router and the ingress need to answer an expired request.
constexpr auto last_grace = std::chrono::milliseconds(500);
}  // namespace

time_point pending_answer::deadline() const noexcept { return state_->deadline; }

bool pending_answer::ready() const {
  const std::lock_guard hold(state_->lock);
  return state_->answer.has_value();
}

// If no actor has answered after the deadline, the waiting thread ends the request itself. This
// also works while actors block all threads of the pool.
discovery_outcome pending_answer::wait() const {
  if (auto outcome = wait_until(state_->deadline + last_grace)) return *std::move(outcome);
  state_->put(error{errc::deadline_exceeded, "no answer before the deadline: the node is stuck"});
  const std::lock_guard hold(state_->lock);
  return *state_->answer;
}

std::optional<discovery_outcome> pending_answer::wait_until(time_point until) const {
  std::unique_lock hold(state_->lock);
  state_->arrived.wait_until(hold, until, [this] { return state_->answer.has_value(); });
  return state_->answer;
}

}  // namespace troupe
