#include "actors/cluster/key_shards.hpp"

#include <algorithm>
#include <set>

namespace troupe::cluster {

key_ownership::key_ownership(std::span<const provider> owners) {
  for (const provider& owner : owners)
    owners_.push_back({owner.name_hash, owner.node->record.capacity(), owner.node->is_self});
}

bool key_ownership::includes(std::uint64_t key_hash) const {
  const auto best = std::ranges::max_element(owners_, {}, [key_hash](const weight& owner) {
    return rendezvous_score(key_hash, owner.name_hash, owner.capacity);
  });
  return best != owners_.end() && best->is_self;
}

std::shared_ptr<key_entry> key_shard::find(std::string_view name) const {
  const auto found = entries.find(name);
  return found == entries.end() ? nullptr : found->second;
}

std::shared_ptr<key_entry> key_shard::add(const std::string& name) {
  auto key = std::make_shared<key_entry>();
  key->name = name;
  key->position = by_use.insert(by_use.end(), key);
  entries.emplace(key->name, key);
  return key;
}

void key_shard::mark_as_used(key_entry& key, time_point now) {
  by_use.splice(by_use.end(), by_use, key.position);
  key.used = now;
}

wire::Reply key_shards::list_keys(const std::string& after, std::size_t limit) {
  limit = std::clamp<std::size_t>(limit, 1, 1000);
  std::set<std::string> names;
  for_each([&](const access& shard) {
    for (const auto& key : shard->by_use) {
      if (!key->state.bytes || key->name <= after ||
          (names.size() == limit && key->name > *names.rbegin()))
        continue;
      names.insert(key->name);
      if (names.size() > limit) names.erase(std::prev(names.end()));
    }
  });
  wire::Reply reply;
  for (const std::string& name : names) reply.add_keys(name);
  return reply;
}

error check_state_size(const key_state& state, std::size_t other_bytes,
                       const cluster_section& settings) {
  constexpr std::size_t bytes_per_timer = 9;  // The least that its encoding adds.
  std::size_t bytes = state.bytes->size() + other_bytes;
  for (const auto& [name, timer] : state.timers)
    bytes += name.size() + timer.request.size() + bytes_per_timer;
  for (const detail::key_send& send : state.sends) bytes += send.key.size() + send.request.size();
  if (bytes <= settings.message_limit_bytes / 2) return {};
  return {errc::too_large, "the state of the key would exceed half of cluster.message_limit_bytes"};
}

}  // namespace troupe::cluster
