#include "chaos/engine/faults/fault.hpp"

#include <algorithm>

#include "chaos/engine/faults/families.hpp"

namespace troupe::chaos {

std::span<const fault_family> fault_families() {
  static const std::vector<fault_family> all{
      byzantine_family(),      cascade_family(),       clock_jump_family(),
      clock_skew_family(),     clock_step_family(),    corruption_family(),
      cpu_spike_family(),      crash_family(),         disk_full_family(),
      duplication_family(),    hang_family(),          impatient_caller_family(),
      latency_family(),        leak_family(),          loss_family(),
      memory_leak_family(),    node_crash_family(),    operator_order_family(),
      overload_family(),       partition_family(),     pause_family(),
      poison_request_family(), reordering_family(),    segfault_family(),
      server_stall_family(),   sick_worker_family(),   slow_disk_family(),
      store_failover_family(), store_garbage_family(), store_stall_family()};
  return all;
}

const fault_family* find_family(std::string_view name) {
  const auto all = fault_families();
  const auto found = std::ranges::find(all, name, &fault_family::name);
  return found == all.end() ? nullptr : &*found;
}

bool reaches(fault_scope scope, const fault_target& target) noexcept {
  switch (scope) {
    case fault_scope::links: return target.kind == actor_kind::link;
    case fault_scope::workers: return target.kind == actor_kind::worker;
    case fault_scope::messages: return target.kind != actor_kind::supervisor;
    case fault_scope::actors: return target.kind != actor_kind::link;
    case fault_scope::nodes: return target.kind == actor_kind::supervisor && target.path.empty();
  }
  return false;
}

}  // namespace troupe::chaos
