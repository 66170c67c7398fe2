#include "actors/cluster/keys/key_entries.hpp"

namespace troupe::cluster {

std::shared_ptr<key_entry> key_entries::find(std::string_view name) const {
  const auto found = by_name.find(name);
  return found == by_name.end() ? nullptr : found->second;
}

std::shared_ptr<key_entry> key_entries::add(const std::string& name) {
  auto key = std::make_shared<key_entry>();
  key->name = name;
  key->position = by_use.insert(by_use.end(), key);
  by_name.emplace(key->name, key);
  return key;
}

void key_entries::mark_as_used(key_entry& key, time_point now) {
  by_use.splice(by_use.end(), by_use, key.position);
  key.used = now;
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
