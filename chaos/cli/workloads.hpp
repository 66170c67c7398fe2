#pragma once

#include "chaos/discovery/workload.hpp"
#include "chaos/kit/defined_workload.hpp"
#include "chaos/mixed/workload.hpp"
#include "chaos/modules/workload.hpp"
#include "chaos/services/isolated_workload.hpp"
#include "chaos/services/pipeline_workload.hpp"
#include "chaos/services/workload.hpp"

namespace troupe::chaos {

/// The workloads of troupe-chaos. This is their only list.
[[nodiscard]] inline workload_list shipped_workloads(const stage_setup& stages = {}) {
  return {
      discovery_workload(stages),         make_workload(services_workload()), modules_workload(),
      make_workload(isolated_workload()), make_workload(pipeline_workload()), mixed_workload()};
}

}  // namespace troupe::chaos
