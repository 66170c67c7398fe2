#include "actors/cluster/membership/cluster_readiness.hpp"

#include <algorithm>

namespace troupe::cluster {

serving_ability cluster_readiness::evaluate(serving_ability previous) {
  const member& self = members_.self();
  if (self.record.join_number() == 0 && previous == serving_ability::never_joined) return previous;
  if (!self.is_up() || members_.is_partitioned())
    return previous == serving_ability::awaiting_keys ? previous : serving_ability::no_shared_state;
  bool is_served = !members_.check_writing() && !store_.is_down();
  for (const wire::Offer& own : self.record.offers()) {
    if (awaits_keys(own)) return serving_ability::awaiting_keys;
    is_served = is_served || is_served_elsewhere(own);
  }
  return is_served ? serving_ability::full : serving_ability::no_shared_state;
}

bool cluster_readiness::awaits_keys(const wire::Offer& own) {
  if (own.kind() != wire::Offer::KEYED_IN_STORE || settled_.contains(own.service())) return false;
  const service_placement& placement = *directory_.find(own.service());
  // Until this node has the store, the others have settled on a placement without it.
  const bool has_keys =
      std::ranges::all_of(placement.providers, stores_keys) ||
      (reaches_shared_store(members_.self(), members_) && placement.others_have_settled);
  if (has_keys) settled_.insert(own.service());
  return !has_keys;
}

bool cluster_readiness::is_served_elsewhere(const wire::Offer& own) const {
  return needs_shared_store(own) &&
         std::ranges::any_of(directory_.find(own.service())->providers, [&](const provider& other) {
           return reaches_shared_store(*other.node, members_);
         });
}

}  // namespace troupe::cluster
