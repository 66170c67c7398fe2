#pragma once

#include <troupe/keyed.hpp>

#include <map>

#include "runtime/service/calls/keyed_work.hpp"
#include "runtime/service/keys/linked_list.hpp"
#include "runtime/supervision/child_lifecycle.hpp"
#include "runtime/supervision/restart_intensity.hpp"

namespace troupe::detail {

struct key_watch;
class turn;

/// Why the object of a key ends.
struct key_end {
  [[nodiscard]] static key_end by(end_reason reason, error problem) {
    return {reason, true, std::make_shared<const error>(std::move(problem))};
  }
  /// For the current exception, if there is one.
  [[nodiscard]] static key_end by_exception();
  [[nodiscard]] error problem_or_none() const { return problem ? *problem : error(); }

  end_reason reason = end_reason::absent;
  bool runs_hook =
      true;  // Otherwise its request has run the end hook, or the key goes on elsewhere.
  std::shared_ptr<const error> problem = {};
};

/// The state of the restart policy for one key, from its first failure on.
struct key_restarts {
  explicit key_restarts(const failure_policy& policy)
      : intensity(policy.max_restarts, policy.period),
        child({.id = {},
               .restart_backoff = {
                   .base = policy.pause, .max = policy.max_pause, .reset_after = policy.period}}) {}

  supervision::restart_intensity intensity;
  supervision::child_lifecycle child;
};

/// The watches of one watcher, by the hash and the address of the watched key.
using own_watches =
    std::multimap<std::pair<std::uint32_t, const entity_cell*>, std::shared_ptr<key_watch>>;

/// What a key has if it was spawned, has children, watches others, or is between two objects. See `key_supervisor`.
/// The lock of its cell guards it, and that of the parent guards the links to its siblings.
struct key_life : transient {
  explicit key_life(entity_cell& its_cell) noexcept : cell(its_cell) {}

  entity_cell& cell;
  std::shared_ptr<entity_cell> parent;
  key_life* next_sibling = nullptr;
  key_life* previous_sibling = nullptr;
  linked_list<key_life, &key_life::next_sibling, &key_life::previous_sibling> children;

  std::function<std::shared_ptr<any_keyed_worker>()> make;  // of a spawned actor that restarts
  std::unique_ptr<key_restarts> restarts;
  std::unique_ptr<own_watches> watches;
  std::shared_ptr<turn> suspended;  // of a spawned actor, while that has it
  key_end end;                      // of the object that ends. A spawned actor keeps its last one.

  // These matter while the key is paused.
  bool is_counted = false;   // It counts for `max_keys`.
  bool will_start = false;   // Another object follows.
  bool has_started = false;  // The present one is past its start, so the end hook is due.
  bool has_stopped_children = false;
  bool has_pause =
      false;  // The object has ended, and the next one is due at `restarts->child.due()`.

  bool has_awake_watches = false;  // see `key_watches`
  bool has_address = false;        // The program has asked for it.
};

}  // namespace troupe::detail
