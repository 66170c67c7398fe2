#include "runtime/apps/discovery/compute_branch.hpp"

#include <troupe/module/actor_base.hpp>
#include <troupe/module/configured_children.hpp>
#include <troupe/module/spawn_on.hpp>
#include <troupe/support/thread_priority.hpp>

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "actors/apps/discovery/pipeline/worker/stage_worker_actor.hpp"
#include "runtime/apps/discovery/routers.hpp"

namespace troupe::detail {

namespace {

supervised_child worker_child(const discovery_parts& parts, const std::string& id,
                              placement runs_on) {
  auto metrics = std::make_shared<worker::stage_metrics>(parts.node_metrics->registry());
  std::function<void()> set_up_thread;
  if (runs_on == placement::detached) {
    set_up_thread = [priority = parts.settings.compute.priority] { set_thread_priority(priority); };
  }
  // A lowered priority stays with its thread.
  const worker_thread thread =
      parts.settings.compute.priority == "normal" ? worker_thread::borrowed : worker_thread::own;
  return leaf_child(
      parts, id,
      [parts, metrics, set_up_thread, runs_on, thread](spawn_context& context) {
        return spawn_on<actor_base<worker::stage_worker_state>>(
            context, runs_on, thread,
            worker::stage_worker_state::dependencies{.stages = parts.stages,
                                                     .metrics = metrics,
                                                     .on_thread_start = set_up_thread,
                                                     .time = context.environment->time});
      },
      runs_on);
}

supervised_child stage_child(const discovery_parts& parts, stage_id stage) {
  supervisor_plan workers{leaf_rules(parts, strategy::one_for_one), {}, {"router"}};
  workers.children.push_back(worker_child(parts, "pool-1", placement::pool));
  for (std::uint32_t n = 1; n <= parts.settings.compute.workers_per_stage; ++n) {
    workers.children.push_back(
        worker_child(parts, "detached-" + std::to_string(n), placement::detached));
  }
  supervisor_plan plan{root_rules(parts, strategy::rest_for_one), {}, {}};
  const std::string name(to_string(stage));
  auto setup = make_router_setup(parts, name);
  setup.gate = interceptors::chain_for(parts, {.kind = call_target::category::stage,
                                               .name = name,
                                               .request_type = &typeid(traffic_group),
                                               .response_type = &typeid(findings)});
  auto router = leaf_child(parts, "router", [setup](spawn_context& context) {
    return caf::actor_cast<caf::actor>(
        routing::spawn_stage_router(context.system, for_incarnation(setup, context)));
  });
  router.publish = [directory = parts.directory, stage](const caf::actor& handle) {
    directory->set(stage_route{stage, caf::actor_cast<stage_actor>(handle)});
  };
  plan.children.push_back(std::move(router));
  plan.children.push_back(supervisor_child("workers", std::move(workers)));
  return supervisor_child(name, std::move(plan));
}

}  // namespace

supervised_child compute_branch(const discovery_parts& parts) {
  supervisor_plan plan{root_rules(parts, strategy::one_for_one), {}, {}};
  for (const auto stage : all_stages) plan.children.push_back(stage_child(parts, stage));
  return supervisor_child("compute", std::move(plan));
}

}  // namespace troupe::detail
