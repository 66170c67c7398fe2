#pragma once

#include "runtime/bridge/basp_system.hpp"

namespace troupe::bridge {

/// An actor of Troupe that watches a CAF actor.
struct caf_watch {
  std::string name;  // of the watched actor
  // A key that stays on this node has the stand-in of `distant_watches.hpp`, and every other watcher the rest.
  std::weak_ptr<detail::entity_cell> stand_in = {};
  std::shared_ptr<detail::service_client> watcher = {};
  detail::any_value notice = {};
  std::shared_ptr<const void> counted = {};
};

/// The watches of CAF actors. To be used on the I/O thread.
class watch_table {
 public:
  explicit watch_table(basp_system& basp) : basp_(basp) {}

  /// Without an actor, the watcher gets its notice at once.
  void add(const result<caf::actor>& watched, caf_watch watch);
  void remove(const result<caf::actor>& watched, const std::string& name,
              const detail::service_client& watcher);
  void close() { by_target_.clear(); }

 private:
  struct watches {
    std::vector<caf_watch> all;
    std::size_t next_sweep = 0;  // for those whose watchers have ended
  };

  void notify(const caf_watch& watch, end_reason reason, const error& problem) const;

  basp_system& basp_;
  std::unordered_map<const caf::actor_control_block*, watches>
      by_target_;  // as in `outgoing_calls`
};

}  // namespace troupe::bridge
