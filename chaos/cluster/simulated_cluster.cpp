#include "chaos/cluster/simulated_cluster.hpp"

#include <troupe/support/text.hpp>

namespace troupe::chaos {

void simulated_cluster::add_service(const std::string& name, cluster::wire::Offer::Kind kind,
                                    bool is_repeatable, cluster::key_limits limits) {
  cluster::wire::Offer offer;
  offer.set_service(name);
  offer.set_kind(kind);
  offer.set_repeatable(is_repeatable);
  services_.emplace_back(offer, limits);
}

simulated_member& simulated_cluster::start(std::size_t host, const member_options& options) {
  auto& started = *(members[host] = std::make_shared<simulated_member>(world, host, options));
  world.network.attach(host, started);
  started.run([&] {
    for (const auto& [offer, limits] : services_) started.state().incoming().offer(offer, limits);
  });
  return started;
}

void simulated_cluster::kill(std::size_t host) {
  world.network.detach(host);
  members.erase(host);
}

void simulated_cluster::isolate(const host_set& side, bool outgoing, bool incoming) {
  for (const auto inside : side) {
    for (const auto outside : hosts()) {
      if (side.contains(outside)) continue;
      if (outgoing) world.network.cut(inside, outside);
      if (incoming) world.network.cut(outside, inside);
    }
  }
}

std::optional<duration> simulated_cluster::run_until(const std::function<bool()>& condition,
                                                     duration max_time, duration step) {
  for (duration elapsed{0}; elapsed <= max_time; elapsed += step) {
    if (condition()) return elapsed;
    world.events.run_for(step);
  }
  return std::nullopt;
}

host_set simulated_cluster::hosts() const {
  host_set out;
  for (const auto& [host, process] : members) out.insert(host);
  return out;
}

const cluster::member* simulated_cluster::seen_by(std::size_t observer, std::size_t host) {
  return members.at(observer)->state().members().table().find(
      concat({"node-", std::to_string(host)}));
}

bool simulated_cluster::agrees() {
  const auto digest = members.begin()->second->state().members().table().digest();
  for (const auto& [host, process] : members) {
    auto& view = process->state().members();
    if (view.table().digest() != digest || view.table().size() != members.size() ||
        view.check_writing())
      return false;
    for (const auto& [name, peer] : view.table().all()) {
      if (!peer.is_gone() && (peer.is_suspect || !peer.is_reachable())) return false;
    }
  }
  return true;
}

std::uint64_t simulated_cluster::count(cluster::event kind) {
  std::uint64_t total = 0;
  for (const auto& [host, process] : members)
    total += process->state().context().counters.events[static_cast<std::size_t>(kind)];
  return total;
}

}  // namespace troupe::chaos
