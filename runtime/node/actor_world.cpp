#include "runtime/node/actor_world.hpp"

#include "runtime/node/scheduler.hpp"

namespace troupe::detail {

system_config::system_config(const node_section& settings, const system_extension& extend) {
  register_troupe(*this);
  use_own_scheduler(*this);
  set("scheduler.max-threads", static_cast<std::size_t>(settings.scheduler_threads));
  set("scheduler.max-throughput", static_cast<std::size_t>(settings.max_throughput));
  if (extend) extend(*this);
}

}  // namespace troupe::detail
