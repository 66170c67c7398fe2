#pragma once

#include <troupe/module/module_parts.hpp>
#include <troupe/module/router.hpp>
#include <troupe/module/supervision.hpp>

#include <memory>
#include <string>

#include "messages/discovery/coordinator.hpp"
#include "messages/discovery/stage.hpp"

namespace troupe::routing {

template <>
struct routing_traits<stage_job> {
  static constexpr const char* name = "stage_router";
  [[nodiscard]] static job_spec spec_of(const stage_job& job) {
    return {.id = job.id,
            .cost = job.predicted_cost,
            .deadline = job.deadline,
            .content = job.content,
            .hedge = job.hedge};
  }
  [[nodiscard]] static auto& trace_of(auto& job) { return job.trace; }
  // Interceptors see a `traffic_group` and the `findings`.
  [[nodiscard]] static detail::call_content content_of(const stage_job& job) {
    return {.request = job.input, .trace = job.trace, .attributes = job.attributes};
  }
  [[nodiscard]] static detail::any_value value_of(const stage_response& response) {
    return detail::to_any(response.found);
  }
  [[nodiscard]] static stage_response answer_of(const stage_job& job,
                                                const detail::any_value& value);
};

/// Coordinators answer by the deadline themselves, with the results they have by then. The router
/// answers instead if a coordinator has not done so this long after the deadline.
inline constexpr duration coordinator_grace = std::chrono::milliseconds(20);

/// Coordinators compute nothing, so all of them run on the actor pool and the predicted cost is 0.
template <>
struct routing_traits<coordinator_job> {
  static constexpr const char* name = "coordinator_router";
  [[nodiscard]] static job_spec spec_of(const coordinator_job& job) {
    return {.id = job.request.id,
            .cost = duration{0},
            .deadline = job.deadline + coordinator_grace,
            .content =
                work_hash(job.input, job.request.mode, job.request.level, job.request.only_stages)};
  }
};

using stage_router = router<stage_job, stage_response>;
using coordinator_router = router<coordinator_job, discovery_result_ptr>;

using coordinator_router_cache_ptr =
    std::shared_ptr<router_cache<coordinator_job, discovery_result_ptr>>;

/// Start the router of a stage, and that of the coordinators. See `spawn_router`.
[[nodiscard]] stage_router spawn_stage_router(caf::actor_system& system, router_setup deps);
[[nodiscard]] coordinator_router spawn_coordinator_router(
    caf::actor_system& system, router_setup deps, coordinator_router_cache_ptr cache = nullptr);

}  // namespace troupe::routing

namespace troupe::detail {

/// The configured setup of the router `name`, with its metrics and its log.
[[nodiscard]] routing::router_setup make_router_setup(const module_parts& parts,
                                                      const std::string& name);

}  // namespace troupe::detail
