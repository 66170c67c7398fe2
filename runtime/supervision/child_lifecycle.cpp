#include "runtime/supervision/child_lifecycle.hpp"

#include <troupe/resilience/retry_backoff.hpp>

#include <algorithm>
#include <stdexcept>

namespace troupe::supervision {

namespace {

void require(bool allowed, const child_spec& spec, const char* transition) {
  if (!allowed) throw std::logic_error("child '" + spec.id + "' cannot " + transition + " now");
}

}  // namespace

incarnation_id child_lifecycle::start() {
  require(phase_ == phase::waiting, spec_, "start");
  phase_ = phase::starting;
  ++incarnation_.value;
  return incarnation_;
}

void child_lifecycle::started(time_point now) noexcept {
  if (phase_ == phase::starting) phase_ = phase::running;
  running_since_ = now;
}

void child_lifecycle::stop(time_point now) {
  require(phase_ == phase::starting || phase_ == phase::running, spec_, "stop");
  phase_ = phase::stopping;
  due_ = spec_.shutdown_time ? now + *spec_.shutdown_time : time_point::max();
}

void child_lifecycle::kill() {
  require(phase_ == phase::stopping, spec_, "be killed");
  phase_ = phase::killed;
}

void child_lifecycle::wait_until(time_point start_time) noexcept {
  phase_ = phase::waiting;
  due_ = start_time;
}

void child_lifecycle::retire() noexcept { phase_ = phase::ended; }

duration child_lifecycle::next_pause(time_point now, double jitter) noexcept {
  const auto& backoff = spec_.restart_backoff;
  const bool was_stable = phase_ == phase::running && now - *running_since_ >= backoff.reset_after;
  consecutive_restarts_ = was_stable ? 1 : consecutive_restarts_ + 1;
  const auto pause = backoff.pause(consecutive_restarts_, jitter);
  if (phase_ != phase::starting || backoff.after_failed_start <= duration{0}) return pause;
  return std::max(pause, resilience::exponential_backoff(backoff.after_failed_start, backoff.max,
                                                         consecutive_restarts_));
}

}  // namespace troupe::supervision
