#include "chaos/discovery/simulator/peer_actors.hpp"

#include <troupe/module/actor_base.hpp>

#include <utility>

namespace troupe::chaos {

peer_actors::peer_actors(std::uint32_t node, std::uint32_t nodes, simulation& simulation,
                         network& links, detail::discovery_core& core, const actor_clock& time)
    : node_(node) {
  auto& system = simulation.system();
  peer_ingress_ =
      system.spawn<actor_base<peer_ingress_state>>(core.discovery().shared_directory(), time);
  simulation.assign(peer_ingress_.id(), node);
  for (std::uint32_t other = 1; other <= nodes; ++other) {
    if (other != node) peer_links_[other] = links.link(peer_ingress_, other, node);
  }
  client_ = system.spawn<actor_base<peer_client_state>>(time);
  simulation.assign(client_.id(), node);
}

peer_actors::~peer_actors() {
  caf::anon_send_exit(peer_ingress_, caf::exit_reason::kill);
  caf::anon_send_exit(client_, caf::exit_reason::kill);
}

void peer_actors::forward(const peer_actors& server, coordinator_job job,
                          std::shared_ptr<detail::completion> caller) {
  caf::anon_send(client_, forward_request{.to = server.peer_links_.at(node_),
                                          .request = std::move(job.request),
                                          .input = job.input,
                                          .deadline = job.deadline,
                                          .caller = std::move(caller)});
}

}  // namespace troupe::chaos
