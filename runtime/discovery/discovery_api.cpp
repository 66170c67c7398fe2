#include <troupe/discovery.hpp>

#include <random>
#include <utility>

#include "runtime/discovery/cluster_forwarding.hpp"
#include "runtime/discovery/discovery_module.hpp"

namespace troupe {

namespace {

module_definition configured_discovery(const options& settings) {
  auto parts = detail::configured_node_parts(settings);
  parts.boot = std::random_device{}();
  auto module = module_of<detail::discovery_module>(std::move(parts));
  module.serves_built_in_objectives = true;
  return module;
}

}  // namespace

discovery_node::discovery_node(const options& settings)
    : cluster_node(settings, {configured_discovery(settings)}, unconfigured::alone),
      discovery_(find_module<detail::discovery_module>()) {
  if (settings.cluster.enabled())
    discovery_.join(detail::share_discovery(*this, discovery_.local_backend()));
}

// Requests over HTTP use the `cluster_node` in this object.
discovery_node::~discovery_node() { stop(); }

pending_answer discovery_node::discover(discovery_request request) {
  return discovery_.discover(std::move(request));
}

void discovery_node::discover(discovery_request request,
                              std::function<void(discovery_outcome)> done) {
  discovery_.discover(std::move(request), std::move(done));
}

}  // namespace troupe
