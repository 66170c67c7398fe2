#include "runtime/service/keys/distant_watches.hpp"

#include "runtime/service/keys/key_names.hpp"

namespace troupe::detail {
namespace {

/// Its deleter, which also tells it from other cells.
struct stand_in_owner {
  std::shared_ptr<local_keys> keys;
  std::string service;

  void operator()(entity_cell* cell) {
    std::default_delete<entity_cell>()(cell);
    keys.reset();
  }
};

}  // namespace

result<std::weak_ptr<entity_cell>> watch_stand_in(entity_cell& watcher, const std::string& service,
                                                  const std::string& key, any_value notice) {
  local_keys& keys = watcher.keys();
  const std::shared_ptr<entity_cell> stand_in(
      std::make_unique<entity_cell>(keys, std::string(key), hash_of_key(key)).release(),
      stand_in_owner{keys.shared_from_this(), service});
  if (error problem =
          keys.watches().add(*stand_in, watcher.shared_from_this(), std::move(notice), true))
    return problem;
  return std::weak_ptr(stand_in);
}

void end_stand_in(entity_cell& stand_in, const key_end& end) {
  key_effects effects;
  cell_lock hold(stand_in.lock);
  stand_in.keys().watches().take_all(stand_in, end, effects);
  effects.pin = std::move(stand_in.self);
  hold.unlock();
  key_watches::apply(effects.more().watches);
}

void unwatch_stand_ins(const entity_cell& watcher, const std::string& service,
                       const std::string& key) {
  const std::uint32_t hash = hash_of_key(key);
  std::vector<std::shared_ptr<key_watch>> found;
  cell_lock hold(watcher.lock);
  if (!watcher.life || !watcher.life->watches) return;
  const own_watches& all = *watcher.life->watches;
  for (auto next = all.lower_bound({hash, nullptr}); next != all.end() && next->first.first == hash;
       ++next) {
    const std::shared_ptr<entity_cell>& watched = next->second->watched;
    const auto* const owner = std::get_deleter<stand_in_owner>(watched);
    if (owner != nullptr && owner->service == service && watched->name == key)
      found.push_back(next->second);
  }
  hold.unlock();
  for (const std::shared_ptr<key_watch>& watch : found) key_watches::cancel(watch);
}

}  // namespace troupe::detail
