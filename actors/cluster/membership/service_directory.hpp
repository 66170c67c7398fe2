#pragma once

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "actors/cluster/membership/membership.hpp"

namespace troupe::cluster {

/// A member that runs a service.
struct provider {
  const member* node = nullptr;
  const wire::Offer* offer = nullptr;
  std::uint64_t name_hash = 0;
};

/// Where one service runs, as far as this node knows.
struct service_placement {
  std::vector<provider> providers = {};  // all that are not gone; never empty
  // The rest is for keyed services. Suspects keep their keys, because suspicion is local.
  std::vector<provider> owners = {};  // those among which the keys are divided
  std::uint64_t hash = 0;           // differs after each change of the owners, also after one back
  bool others_have_settled = true;  // No other member holds a key that belongs to this node.
  std::vector<provider> unsettled = {};  // the members that may
};

/// Keeps the candidates that have the property, if there are any.
template <class Property>
void prefer(std::vector<provider>& candidates, Property has_property) {
  if (std::ranges::any_of(candidates, has_property))
    std::erase_if(candidates, std::not_fn(has_property));
}

[[nodiscard]] bool is_keyed(const wire::Offer& offer);
[[nodiscard]] inline bool can_be_watched(const wire::Offer& offer) {
  return offer.kind() == wire::Offer::KEYED_IN_MEMORY || offer.kind() == wire::Offer::SPAWNED;
}
[[nodiscard]] bool stores_keys(const provider& candidate);
/// The same on all machines and in all versions.
[[nodiscard]] std::uint64_t stable_hash(std::string_view bytes);

/// Weighted rendezvous hashing (Schindelhauer and Schomaker, SPAA 2005): the key belongs to the candidate
/// with the highest -capacity / ln(u), where u in (0, 1) is a hash of the key and the candidate's name.
/// A new candidate therefore takes its part from all others, and no other key moves. Returns null if
/// there is no candidate.
[[nodiscard]] const provider* owner_of(std::string_view key, std::span<const provider> candidates);
[[nodiscard]] double rendezvous_score(std::uint64_t key_hash, std::uint64_t name_hash,
                                      std::uint32_t capacity);

/// Finds services in the records of the members.
class service_directory {
 public:
  explicit service_directory(membership& members) : members_(members) {}

  /// Returns null if no member offers the service. The result is valid until a record changes.
  [[nodiscard]] const service_placement* find(const std::string& service);
  /// Likewise valid.
  [[nodiscard]] const std::map<std::string, service_placement>& all();
  /// The offer of this node, or null.
  [[nodiscard]] const wire::Offer* own_offer(const std::string& service) const;
  void update_own_offer(const std::string& service,
                        const std::function<void(wire::Offer&)>& change);

 private:
  void rebuild();
  void choose_owners(service_placement& placement) const;

  membership& members_;
  std::uint64_t version_ = 0;  // These two are those from which `services_` was made.
  std::string store_id_;
  std::map<std::string, service_placement> services_;
};

}  // namespace troupe::cluster
