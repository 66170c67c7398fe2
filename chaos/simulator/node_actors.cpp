#include "chaos/simulator/node_actors.hpp"

#include <troupe/module/actor_base.hpp>

#include <utility>

#include "runtime/node/tree.hpp"

namespace troupe::chaos {

node_actors::node_actors(std::uint32_t node, const world_options& options, simulation& simulation,
                         network& links, detail::discovery_parts parts,
                         supervision::tree_environment environment)
    : node_(node),
      metrics_(std::make_shared<telemetry::metrics>()),
      directory_(std::make_shared<detail::node_directory>(
          all_stages.size(), options.settings.cache.enabled ? options.settings.cache.shards : 0)) {
  parts.node_metrics = metrics_;
  parts.directory = directory_;
  const detail::tree_parts tree(parts.settings, metrics_, parts.log);
  objectives_ = tree.objectives;
  auto& system = simulation.system();
  const auto time = environment.time;
  root_ = supervision::spawn_root(
      system, detail::make_tree(tree, {detail::discovery_children(parts)}), std::move(environment));
  simulation.assign(root_.id(), node);
  peer_ingress_ = system.spawn<actor_base<peer_ingress_state>>(directory_, time);
  simulation.assign(peer_ingress_.id(), node);
  for (std::uint32_t other = 1; other <= options.nodes; ++other) {
    if (other != node) peer_links_[other] = links.link(peer_ingress_, other, node);
  }
  client_ = system.spawn<actor_base<peer_client_state>>(time);
  simulation.assign(client_.id(), node);
}

node_actors::~node_actors() {
  kill();
  directory_->clear();
  objectives_->clear();
  caf::anon_send_exit(peer_ingress_, caf::exit_reason::kill);
  caf::anon_send_exit(client_, caf::exit_reason::kill);
}

void node_actors::stop() {
  if (const auto ingress = directory_->ingress())
    caf::anon_send(ingress, detail::close_atom::value);
  caf::anon_send_exit(root_, caf::exit_reason::user_shutdown);
}

void node_actors::order_breakers(breaker_order order) {
  for (const auto& breaker : directory_->breakers()) {
    if (breaker.actor) caf::anon_send(breaker.actor, order);
  }
}

void node_actors::submit(coordinator_job job, std::shared_ptr<detail::completion> caller) {
  caf::anon_send(directory_->ingress(), detail::ingress_request{std::move(job), std::move(caller)});
}

void node_actors::forward(const node_actors& server, coordinator_job job,
                          std::shared_ptr<detail::completion> caller) {
  caf::anon_send(client_, forward_request{.to = server.peer_links_.at(node_),
                                          .request = std::move(job.request),
                                          .input = job.input,
                                          .deadline = job.deadline,
                                          .caller = std::move(caller)});
}

}  // namespace troupe::chaos
