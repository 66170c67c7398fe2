#include "runtime/cluster/transport/route_table.hpp"

#include "actors/cluster/calls/open_call.hpp"
#include "runtime/cluster/transport/link.hpp"

namespace troupe::cluster {
namespace {

// Each message to a singleton passes its lease, which the cluster's actor has.
bool takes_stream(const wire::Offer& offer) {
  return offer.takes_sends() && (offer.kind() == wire::Offer::STATELESS || can_be_watched(offer));
}

route route_to(const provider& target, const route_table::link_finder& link_to) {
  const member& node = *target.node;
  const std::shared_ptr<link> way =
      !node.is_self && node.is_reachable() ? link_to(node.name()) : nullptr;
  return {.way = way,
          .member = node.name(),
          .name_hash = target.name_hash,
          .capacity = node.record.capacity(),
          .max_attempts = max_attempts_of(*target.offer, false, false),
          .max_attempts_of_items = max_attempts_of(*target.offer, false, true),
          .for_sends = {takes_stream(*target.offer) ? way : nullptr,
                        repeats_lost_sends(*target.offer)}};
}

service_routes routes_to(const service_placement& placement, bool knows_owners,
                         const route_table::link_finder& link_to) {
  service_routes out{
      .is_keyed = is_keyed(*placement.providers.front().offer),
      .is_stored = std::ranges::any_of(placement.providers, stores_keys),
      .is_stateless = placement.providers.front().offer->kind() == wire::Offer::STATELESS};
  if (out.is_stored) return out;
  for (const provider& candidate : placement.providers) {
    if (!candidate.offer->standby()) out.providers.push_back(route_to(candidate, link_to));
  }
  if (!knows_owners) return out;
  for (const provider& owner : placement.owners) out.owners.push_back(route_to(owner, link_to));
  return out;
}

const route* owner_among(const std::vector<route>& owners, const std::string& key) {
  if (owners.size() < 2) return owners.empty() ? nullptr : &owners.front();
  const std::uint64_t key_hash = stable_hash(key);
  const route* owner = nullptr;
  double max_score = 0;
  for (const route& candidate : owners) {
    const double score = rendezvous_score(key_hash, candidate.name_hash, candidate.capacity);
    if (score <= max_score) continue;
    max_score = score;
    owner = &candidate;
  }
  return owner;
}

}  // namespace

const route* service_routes::find(const wire::Call& call, const std::string& key) const {
  const route* found = nullptr;
  if (!call.target().empty()) {
    const auto named = std::ranges::find(providers, call.target(), &route::member);
    if (named != providers.end()) found = &*named;
  } else if (is_keyed) {
    if (!key.empty()) found = owner_among(owners, key);
  } else if (!providers.empty()) {
    found = &providers.front();
  }
  return found != nullptr && found->way ? found : nullptr;
}

const send_routes::stream_route* route_table::find_stream(const wire::Call& call,
                                                          const std::string& key) const {
  const service_routes* const all = find(call.service());
  const route* const found =
      all != nullptr && all->has_one_receiver(call) ? all->find(call, key) : nullptr;
  return found != nullptr && found->for_sends.way ? &found->for_sends : nullptr;
}

bool route_table::is_balanced(const std::string& service) const {
  const service_routes* const all = find(service);
  return all != nullptr && all->is_stateless && all->providers.size() > 1;
}

route_table::route_table(membership& members, service_directory& directory,
                         const link_finder& link_to)
    : self(members.self().name()), node_id(members.self().record.node_id()) {
  const wire::Member& own = members.self().record;
  if (members.self().has_left()) return;
  for (const wire::Offer& offer : own.offers()) own_offers[offer.service()] = offer.kind();
  for (const auto& [name, placement] : directory.all())
    services[name] = routes_to(placement, own.state() != wire::Member::JOINING, link_to);
}

}  // namespace troupe::cluster
