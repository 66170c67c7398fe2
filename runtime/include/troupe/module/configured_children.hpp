#pragma once

// Children and supervisors that follow the section `supervision` of a node's configuration, and routers
// that appear in its metrics and its log.

#include <troupe/module/module_parts.hpp>
#include <troupe/module/router.hpp>
#include <troupe/module/supervision.hpp>

#include <string>

namespace troupe {

using supervision::spawn_context;
using supervision::spawn_worker;
using supervision::strategy;
using supervision::supervised_child;
using supervision::supervisor_child;
using supervision::supervisor_plan;
using supervision::supervisor_spec;

/// The rules for a supervisor of workers.
[[nodiscard]] supervisor_spec leaf_rules(const module_parts& parts, strategy restart_strategy);

/// The rules for a supervisor of supervisors, which gives up after fewer restarts.
[[nodiscard]] supervisor_spec root_rules(const module_parts& parts, strategy restart_strategy);

/// A permanent child with the configured shutdown time and backoff. Workers of a router need a
/// placement other than `none`.
[[nodiscard]] supervised_child leaf_child(const module_parts& parts, std::string id,
                                          supervision::spawn_function spawn,
                                          placement runs_on = placement::none);

/// The setup of the router `name`, which publishes its metrics and logs poisoned requests.
[[nodiscard]] routing::router_setup observed_router(const module_parts& parts,
                                                    const std::string& name,
                                                    const routing::routing_options& rules);

/// Completes a setup with what differs between the incarnations of a router.
[[nodiscard]] routing::router_setup for_incarnation(routing::router_setup setup,
                                                    const spawn_context& context);

}  // namespace troupe
