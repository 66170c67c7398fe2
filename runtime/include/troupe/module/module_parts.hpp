#pragma once

#include <troupe/interceptor.hpp>
#include <troupe/log.hpp>
#include <troupe/module/metric_registry.hpp>
#include <troupe/options.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

class store_io;

/// What the modules of a node add to the path of its calls. It is complete before `children` is
/// called, and does not change afterwards.
struct node_interceptors {
  std::vector<interceptor_definition> definitions;  // offered to each service and stage
  // Opens a connection for the cache of one service. Empty without `redis_module`. Returns null in a
  // simulation.
  std::function<std::unique_ptr<store_io>(const std::string& key_prefix)> connect_cache;
};

/// What every actor of a module may use. Copies stay valid after the node is destroyed, so the functions
/// that spawn actors can keep one.
struct module_parts {
  options settings;  // as they were when the node started
  std::shared_ptr<metric_registry> node_metrics;
  logger log;
  std::shared_ptr<node_interceptors> interceptors = std::make_shared<node_interceptors>();
  std::shared_ptr<detail::tracer> traces = {};  // for `start_span`; null records nothing
  // A simulation may have the settings of production. A module then opens no socket and starts no thread.
  bool is_simulated = false;
};

namespace interceptors {

struct chain;

/// Makes the node's interceptors and `own` ones for a target, as the `gate` of its `router_setup`.
/// Returns null if all decline. Throws std::invalid_argument if one cannot be made.
[[nodiscard]] std::shared_ptr<const chain> chain_for(
    const module_parts& parts, call_target target,
    const std::vector<interceptor_definition>& own = {});

}  // namespace interceptors
}  // namespace troupe
