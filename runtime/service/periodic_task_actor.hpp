#pragma once

#include <troupe/log.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/module/actor_clock.hpp>
#include <troupe/module/caf.hpp>

#include <functional>
#include <string>
#include <utility>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

using periodic_task_actor = caf::typed_actor<caf::reacts_to<tick_atom>>;

/// The metric of the failures of the task at `path`.
inline prometheus::Counter& task_failures(telemetry::metrics& metrics, const std::string& path) {
  return metrics.counter("troupe_task_failures_total", "Runs of a periodic task that threw",
                         {{"task", path}});
}

/// Calls a function of the embedding program once in each period. It has a thread of its own, because
/// the function may block. If the function throws, that is logged and counted.
class periodic_task_state {
 public:
  using handle = periodic_task_actor;
  static constexpr const char* name = "periodic_task";

  struct dependencies {
    duration period{0};
    duration first_after{0};
    std::function<void()> task;
    std::string path;
    logger log;
    prometheus::Counter* failures = nullptr;
    actor_clock time = {};
  };

  periodic_task_state(handle::pointer self, dependencies deps)
      : self_(self), deps_(std::move(deps)) {}

  handle::behavior_type make_behavior() {
    next_ = deps_.time.now(self_) + deps_.first_after;
    deps_.time.send_after(self_, deps_.first_after, tick_atom::value);
    return {[this](tick_atom) { run(); }};
  }

 private:
  // Runs that a slow one has delayed are left out, so that they do not follow each other at once.
  void run() {
    try {
      deps_.task();
    } catch (...) {
      deps_.failures->Increment();
      deps_.log.error("task_failed",
                      {{"path", deps_.path}, {"reason", text_of(std::current_exception())}});
    }
    const auto now = deps_.time.now(self_);
    next_ += deps_.period;
    if (next_ < now) next_ = now + deps_.period;
    deps_.time.send_after(self_, next_ - now, tick_atom::value);
  }

  handle::pointer self_;
  dependencies deps_;
  time_point next_;
};

}  // namespace troupe::detail
