#include "actors/cluster/keys/key_lender.hpp"

#include <algorithm>

namespace troupe::cluster {

key_ownership::key_ownership(std::span<const provider> owners) {
  for (const provider& owner : owners)
    owners_.push_back({owner.name_hash, owner.node->record.capacity(), owner.node->is_self});
}

bool key_ownership::includes(std::string_view key) const {
  const auto best =
      std::ranges::max_element(owners_, {}, [key_hash = stable_hash(key)](const weight& owner) {
        return rendezvous_score(key_hash, owner.name_hash, owner.capacity);
      });
  return best != owners_.end() && best->is_self;
}

}  // namespace troupe::cluster
