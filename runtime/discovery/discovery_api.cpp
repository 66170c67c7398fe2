// The functions of the public interface (runtime/include/troupe/discovery.hpp). They only call
// discovery_core.

#include <troupe/discovery.hpp>

#include <memory>
#include <random>
#include <utility>

#include "runtime/cluster/cluster_actor.hpp"
#include "runtime/cluster/cluster_module.hpp"
#include "runtime/discovery/cluster_forwarding.hpp"
#include "runtime/discovery/discovery_core.hpp"
#include "runtime/service/service_module.hpp"

namespace troupe {

namespace {

std::unique_ptr<detail::discovery_core> make_core(options settings) {
  auto parts = detail::configured_node_parts(settings);
  parts.boot = std::random_device{}();
  const detail::system_extension extend =
      settings.cluster.enabled() ? cluster::load_io_module : nullptr;
  return std::make_unique<detail::discovery_core>(
      std::move(settings), parts,
      std::vector<detail::module_factory>{detail::make_service_module,
                                          cluster::make_cluster_module},
      extend);
}

}  // namespace

discovery_node::discovery_node(options settings)
    : cluster_node(make_core(std::move(settings)), false),
      core_(static_cast<detail::discovery_core&>(detail::core_of(*this))) {
  const auto& membership = core_.find_module<cluster::cluster_module>();
  auto& discovery = core_.discovery();
  if (membership.is_enabled())
    discovery.join(detail::share_discovery(*this, membership.hub(), discovery.local_backend()));
}

pending_answer discovery_node::discover(discovery_request request) {
  return core_.discover(std::move(request));
}

void discovery_node::discover(discovery_request request,
                              std::function<void(discovery_outcome)> done) {
  core_.discover(std::move(request), std::move(done));
}

}  // namespace troupe
