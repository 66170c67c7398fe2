#pragma once

#include <list>

#include "runtime/service/keys/key_effects.hpp"
#include "runtime/service/keys/split_count.hpp"

namespace troupe::detail {

/// The envelope of a notice that is made when its key has ended.
struct notice_maker {
  std::function<any_value(const actor_down&)> make;
  bool is_actor_down = false;  // The notice is its argument.
};

/// The number by which the members of a cluster know one life of an actor that they watch.
struct life_mark {
  std::atomic<std::uint64_t> life = 0;
  std::function<void(const entity_cell&, std::uint64_t life, const key_end&)> report_end;
};

/// Joins a watcher and a watched key. Both list it, and neither lock is held with the other.
struct key_watch {
  std::shared_ptr<entity_cell> watched;
  std::shared_ptr<service_client> watcher;
  std::shared_ptr<entity_cell> watcher_cell;  // null unless the watcher is a key in memory
  any_value notice;
  bool is_link = false;  // The watcher ends instead of getting a notice.
  std::unique_ptr<life_mark>
      mark;  // in place of a watcher. It is the first watch of its key, and counts for no bound.

  std::atomic<bool> is_cancelled = false;
  // Its places in the lists of the watched key, of the watcher, and of dormant watches, each under that lock.
  std::optional<watch_list::iterator> at_watched = {};
  std::optional<own_watches::iterator> at_watcher = {};
  std::optional<watch_list::iterator> among_dormant = {};
};

/// The watches of the keys of one service, within their bound.
///
/// A watch ends with the object of its watcher if that is spawned or has a start hook. Any other named key may begin again,
/// so its watches become *dormant*: they stay until their room is needed.
///
/// Thread-safe. Only `take_all` and `end_own` are called with the lock of a cell.
class key_watches {
 public:
  key_watches(local_keys& keys, std::size_t threads, std::size_t max_watches)
      : count_(threads, max_watches), keys_(keys), max_watches_(max_watches) {}

  /// A key that does not exist has ended, unless it is new or `may_begin`.
  [[nodiscard]] error add(entity_cell& cell, std::shared_ptr<service_client> watcher,
                          any_value notice, bool may_begin);
  [[nodiscard]] static error link(entity_cell& first, entity_cell& second);
  /// The end of `cell` no longer ends `other`.
  static void unlink(const entity_cell& cell, const entity_cell& other);
  /// Cancels all but links.
  static void cancel(entity_cell& cell, service_client& watcher);
  static void cancel(const std::shared_ptr<key_watch>& watch);

  /// These two need the lock of the cell. The first returns null if it has no mark.
  [[nodiscard]] static life_mark* mark_of(const entity_cell& cell);
  static life_mark& add_mark(entity_cell& cell);

  /// For a key that has lost its state: its watchers get their notices when the effects are applied.
  void take_all(entity_cell& cell, const key_end& end, key_effects& effects);
  /// For a watcher whose object has ended. Its links stay if another one follows.
  static void end_own(entity_cell& watcher, bool will_restart, key_effects& effects);
  static void apply(key_effects::watch_changes& changes);

  /// Whether this message of the kind `notice` must not run.
  [[nodiscard]] static bool is_cancelled(key_message& notice);

 private:
  [[nodiscard]] error add(const std::shared_ptr<key_watch>& watch, bool may_begin);
  /// Returns false if there is no room for it.
  [[nodiscard]] bool try_add(const std::shared_ptr<key_watch>& watch, bool may_begin,
                             bool is_dormant);
  void set_dormant(const std::shared_ptr<key_watch>& watch, bool is_dormant);
  /// Returns false if no watch is dormant.
  [[nodiscard]] bool drop_dormant_watch();
  static void notify(const std::shared_ptr<key_watch>& watch, const key_end& end);

  split_count count_;
  local_keys& keys_;
  const std::size_t max_watches_;
  spin_lock lock_;  // is taken after that of a cell
  watch_list dormant_;
};

}  // namespace troupe::detail
