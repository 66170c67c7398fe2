#include "runtime/service/worker/worker_ending.hpp"

#include <algorithm>
#include <troupe/resilience/retry_backoff.hpp>
#include <utility>

namespace troupe::detail {

worker_ending::worker_ending(service_worker_actor::pointer self, const worker_dependencies& deps,
                             worker_queue& queue, worker_responses& responses,
                             worker_screen& screen)
    : self_(self),
      queue_(queue),
      responses_(responses),
      screen_(screen),
      calls_(deps.calls.get()),
      time_(deps.time),
      ejections_(deps.ejections),
      start_(deps.host->now()),
      overlap_(deps.overlap) {}

bool worker_ending::drain(caf::error reason, duration max_time) {
  if (!crash_) crash_ = std::move(reason);
  drain_end_ = std::min(drain_end_, time_.now(self_) + max_time);
  if (end_if_due()) return false;
  calls_->retire(queue_);
  return true;
}

[[gnu::noinline]] bool worker_ending::end_if_due() {
  if (!crash_ || (responses_.open().size() > 0 && time_.now(self_) < drain_end_)) return false;
  if (!screen_.pauses_for_cost()) self_->quit(*crash_);
  return true;
}

// It has given back the attempts that it has not begun, so its successor gets them in their order.
[[gnu::noinline]] void worker_ending::make_way() {
  if (screen_.is_pausing() || responses_.open().size() == 0 || time_.now(self_) >= drain_end_)
    return;
  const auto supervisor = caf::actor_cast<caf::actor>(supervisor_);
  if (!crash_ || !supervisor || queue_.is_ejected || !overlap_->make_way()) return;
  supervisor_ = nullptr;
  queue_.is_replaced = true;
  own_life_ = self_->ctrl();
  drain_end_ = time_point::max();
  caf::anon_send(supervisor, caf::down_msg{self_->address(), *crash_});
}

time_point worker_ending::plan_restart(time_point now) {
  using namespace std::chrono_literals;
  is_restart_planned_ = true;
  if (now - start_ >= 1min) *ejections_ = 0;
  return now + resilience::exponential_backoff(1s, 30s, ++*ejections_);
}

bool worker_ending::restart_if_ejected() {
  is_restart_planned_ = crash_ || queue_.is_ejected;
  if (crash_ || !is_restart_planned_) return false;
  return drain(make_error(errc::unavailable, "it was ejected"), std::chrono::years(1));
}

}  // namespace troupe::detail
