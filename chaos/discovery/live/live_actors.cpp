#include "chaos/discovery/live/live_actors.hpp"

#include <mutex>

namespace troupe::chaos {

void live_actors::started(const fault_target& target, time_point time) {
  const std::lock_guard hold(run().lock());
  serving_.restarted(target, time);
}

bool live_actors::kill(const fault_target& target) {
  const std::lock_guard hold(run().lock());
  const auto time = run().clock().now();
  if (!decorated_actors::kill(target)) return false;
  serving_.killed(target, time);
  return true;
}

}  // namespace troupe::chaos
