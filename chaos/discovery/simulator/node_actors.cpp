#include "chaos/discovery/simulator/node_actors.hpp"

#include <troupe/module/actor_base.hpp>

#include <utility>

namespace troupe::chaos {

node_actors::node_actors(std::uint32_t node, const world_options& options, simulation& simulation,
                         network& links, std::unique_ptr<detail::discovery_core> core,
                         const actor_clock& time)
    : node_(node), core_(std::move(core)) {
  auto& system = simulation.system();
  simulation.assign(core_->tree().root().id(), node);
  peer_ingress_ =
      system.spawn<actor_base<peer_ingress_state>>(core_->discovery().shared_directory(), time);
  simulation.assign(peer_ingress_.id(), node);
  for (std::uint32_t other = 1; other <= options.nodes; ++other) {
    if (other != node) peer_links_[other] = links.link(peer_ingress_, other, node);
  }
  client_ = system.spawn<actor_base<peer_client_state>>(time);
  simulation.assign(client_.id(), node);
}

node_actors::~node_actors() {
  caf::anon_send_exit(peer_ingress_, caf::exit_reason::kill);
  caf::anon_send_exit(client_, caf::exit_reason::kill);
}

void node_actors::kill() {
  if (const auto& root = core_->tree().root()) caf::anon_send_exit(root, caf::exit_reason::kill);
}

void node_actors::order_breakers(breaker_order order) {
  for (const auto& breaker : core_->discovery().directory().breakers()) {
    if (breaker.actor) caf::anon_send(breaker.actor, order);
  }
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
