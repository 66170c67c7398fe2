#pragma once

#include <set>
#include <string>

#include "actors/cluster/membership/service_directory.hpp"
#include "actors/cluster/membership/store_watch.hpp"

namespace troupe::cluster {

enum class serving_ability : std::uint8_t {
  never_joined,
  awaiting_members,  // see `former_members`
  awaiting_keys,     // Keys move from the memory of others into the store.
  no_shared_state,   // All calls to its stored keys and singletons would fail, if it has any.
  full
};

/// Decides how far the cluster lets this node serve its callers. A call that another member serves counts.
class cluster_readiness {
 public:
  cluster_readiness(membership& members, service_directory& directory, const store_watch& store)
      : members_(members), directory_(directory), store_(store) {}

  /// `previous` is the last result, which may be from before a restart of the links.
  [[nodiscard]] serving_ability evaluate(serving_ability previous);

 private:
  [[nodiscard]] bool awaits_keys(const wire::Offer& own);
  [[nodiscard]] bool is_served_elsewhere(const wire::Offer& own) const;

  membership& members_;
  service_directory& directory_;
  const store_watch& store_;
  std::set<std::string> settled_;  // Each service awaits its keys only once.
};

}  // namespace troupe::cluster
