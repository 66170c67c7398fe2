#include "actors/cluster/membership/service_directory.hpp"

#include <troupe/support/mix.hpp>

#include <xxhash.h>

#include <algorithm>
#include <cmath>

namespace troupe::cluster {

bool is_keyed(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_MEMORY ||
         offer.kind() == wire::Offer::KEYED_IN_STORE;
}

bool stores_keys(const provider& candidate) {
  return candidate.offer->kind() == wire::Offer::KEYED_IN_STORE;
}

std::uint64_t stable_hash(std::string_view bytes) {
  return XXH3_64bits(bytes.data(), bytes.size());
}

double rendezvous_score(std::uint64_t key_hash, std::uint64_t name_hash, std::uint32_t capacity) {
  const double uniform = (static_cast<double>(mix(key_hash, name_hash) >> 12U) + 0.5) * 0x1p-52;
  return capacity / -std::log(uniform);
}

const provider* owner_of(std::string_view key, std::span<const provider> candidates) {
  const auto key_hash = stable_hash(key);
  const provider* owner = nullptr;
  double max_score = 0;
  for (const auto& candidate : candidates) {
    const double score =
        rendezvous_score(key_hash, candidate.name_hash, candidate.node->record.capacity());
    if (score <= max_score) continue;
    max_score = score;
    owner = &candidate;
  }
  return owner;
}

void service_directory::rebuild() {
  version_ = members_.table().version();
  store_id_ = members_.store_id();
  services_.clear();
  for (const auto& [name, node] : members_.table().all()) {
    // A node that was declared down still serves its own callers, but owns no key.
    if (node.is_gone() && !node.is_self) continue;
    for (const auto& offer : node.record.offers()) {
      if (!wire::Offer::Kind_IsValid(offer.kind())) continue;
      services_[offer.service()].providers.push_back({&node, &offer, stable_hash(name)});
    }
  }
  for (auto& [name, placement] : services_) choose_owners(placement);
}

const std::map<std::string, service_placement>& service_directory::all() {
  if (version_ != members_.table().version() || store_id_ != members_.store_id()) rebuild();
  return services_;
}

const service_placement* service_directory::find(const std::string& service) {
  const auto found = all().find(service);
  return found == services_.end() ? nullptr : &found->second;
}

void service_directory::choose_owners(service_placement& placement) const {
  if (members_.is_unsure()) return;
  auto& owners = placement.owners;
  for (const auto& candidate : placement.providers) {
    const auto& store_id = candidate.node->record.store_id();
    const bool lacks_store = candidate.offer->kind() == wire::Offer::KEYED_IN_STORE &&
                             (store_id.empty() || store_id != store_id_);
    if (is_keyed(*candidate.offer) && candidate.node->is_up() && !lacks_store)
      owners.push_back(candidate);
  }
  for (const auto& candidate : owners) {
    const auto& record = candidate.node->record;
    placement.hash ^= mix(mix(record.node_id(), record.incarnation()), record.drain_changes());
  }
  for (const provider& candidate : owners) {
    if (!candidate.node->is_self && !stores_keys(candidate) &&
        candidate.offer->settled_placement() != placement.hash)
      placement.unsettled.push_back(candidate);
  }
  std::ranges::copy_if(placement.providers, std::back_inserter(placement.unsettled),
                       &wire::Offer::empties_memory, &provider::offer);
  placement.others_have_settled = placement.unsettled.empty();
  // While `recovery` changes, all keys move into the store.
  prefer(owners, stores_keys);
  prefer(owners, [](const provider& candidate) { return !candidate.node->record.leaving(); });
  prefer(owners, [](const provider& candidate) { return !candidate.node->record.draining(); });
  prefer(owners, [](const provider& candidate) { return !candidate.offer->ejected(); });
}

const wire::Offer* service_directory::own_offer(const std::string& service) const {
  const auto& offers = members_.self().record.offers();
  const auto found = std::ranges::find(offers, service, &wire::Offer::service);
  return found == offers.end() ? nullptr : &*found;
}

void service_directory::update_own_offer(const std::string& service,
                                         const std::function<void(wire::Offer&)>& change) {
  members_.update_self([&](wire::Member& record) {
    for (auto& offer : *record.mutable_offers()) {
      if (offer.service() == service) change(offer);
    }
  });
}

}  // namespace troupe::cluster
