#include "actors/cluster/keys/key_set.hpp"

#include <set>

namespace troupe::cluster {

void list_keys_of(key_set& keys, const wire::Call& call, reply_callback done) {
  const std::size_t limit = std::clamp<std::size_t>(call.order().limit(), 1, 1000);
  const auto names = std::make_shared<std::set<std::string>>();
  keys.scan(
      [names, after = call.key(), limit](const key_summary& key) {
        if (!key.has_state || key.name <= after ||
            (names->size() == limit && key.name > *names->rbegin()))
          return;
        names->insert(key.name);
        if (names->size() > limit) names->erase(std::prev(names->end()));
      },
      [names, done = std::move(done)] {
        wire::Reply reply;
        for (const std::string& name : *names) reply.add_keys(name);
        done(std::move(reply));
      });
}

std::vector<wire::KeyHandover> take_handovers(wire::Call& call) {
  std::vector<wire::KeyHandover> all(std::make_move_iterator(call.mutable_handovers()->begin()),
                                     std::make_move_iterator(call.mutable_handovers()->end()));
  if (!all.empty()) return all;
  wire::KeyHandover& moved = all.emplace_back();
  moved.set_key(call.key());
  moved.set_state(call.payload());
  moved.set_timers(call.handover_timers());
  moved.set_version(call.handover_version());
  moved.set_repeated(call.handover_repeated());
  return all;
}

}  // namespace troupe::cluster
