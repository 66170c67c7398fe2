#pragma once

#include <list>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/cluster/keys/inherited_timers.hpp"
#include "actors/cluster/keys/kept_requests.hpp"
#include "actors/cluster/keys/key_outbox.hpp"
#include "actors/cluster/keys/key_queue.hpp"
#include "actors/cluster/keys/key_set.hpp"

namespace troupe::cluster {

/// What a key has while this node has claimed it in the store.
struct key_claim {
  std::uint64_t fencing = 0;
  kept_requests requests;
  key_outbox outbox;
  inherited_timers inherited = {};
  time_point trusted_until;  // After that, no send leaves before the store has confirmed the claim.
  bool has_work_row = false;             // The row `timers` is not empty.
  std::uint64_t full_size = UINT64_MAX;  // of the outbox when its backlog last had no room
  std::size_t counted_bytes = 0;         // of `requests` and `outbox`
  row_digest work_row = {};
  row_digest senders_row = {};
};

/// The request that has a key.
struct key_holder {
  std::uint64_t hold = 0;  // see `KeyHold.serial`; 0 if no request runs
  std::shared_ptr<const wire::KeyHold> awaited_by = {};
};

/// A stored key in the memory of this node.
struct key_entry {
  std::string name;
  key_state state = {};
  std::unique_ptr<key_claim> claim = {};
  key_queue waiting = {};
  key_holder holder = {};
  duration busy_time{0};
  bool is_busy = false;  // with a request or the store
  bool is_dropped = false;
  bool awaits_timer = false;  // The request of a timer waits or runs.
  bool awaits_upkeep = false;
  time_point used = {};
  std::list<std::shared_ptr<key_entry>>::iterator position = {};  // in `key_entries::by_use`

  [[nodiscard]] bool is_delivering() const { return claim && claim->outbox.is_delivering(); }
};

struct key_entries {
  std::unordered_map<std::string_view, std::shared_ptr<key_entry>> by_name;
  std::list<std::shared_ptr<key_entry>> by_use;  // the least recently used one first

  /// Null for an unknown key.
  [[nodiscard]] std::shared_ptr<key_entry> find(std::string_view name) const;
  std::shared_ptr<key_entry> add(const std::string& name);
  void mark_as_used(key_entry& key, time_point now);
  /// For loops that may drop keys.
  [[nodiscard]] std::vector<std::shared_ptr<key_entry>> copy() const {
    return {by_use.begin(), by_use.end()};
  }
};

/// Returns `too_large` unless the state fits into half a message, together with `other_bytes`.
[[nodiscard]] error check_state_size(const key_state& state, std::size_t other_bytes,
                                     const cluster_section& settings);
[[nodiscard]] inline bool is_failure_of_key(const error& problem) {
  return problem && verdict_on(problem).counts_against != blame::nobody;
}

}  // namespace troupe::cluster
