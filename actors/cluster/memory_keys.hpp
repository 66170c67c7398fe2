#pragma once

#include <set>
#include <string>
#include <vector>

#include "actors/cluster/key_table.hpp"

namespace troupe::cluster {

/// Keys whose only copy is in memory.
///
/// When the owners change, each node hands over the keys that are no longer its own, and then announces that it has
/// settled. A node begins a new key only when all others have settled, so a key whose state is on its way never starts empty.
///
/// If another member stores the keys, this one hands all over and then stores, too. If that member is lost meanwhile,
/// this one stores at once, and hands the rest over to the new owners, of which it is one.
class memory_keys final : public key_table {
 public:
  using key_table::key_table;

  /// Does what a local caller has left to do for a key.
  void attend(const entry_ptr& key);
  /// To be called after records have changed.
  void apply_placement();
  /// Drops idle keys, and runs timers.
  void tick();
  /// Drops all keys, and logs their loss.
  void abandon();

  /// Adds timers that have failed, and dead ones, until there are this many entries.
  void list_troubled_timers(std::vector<pending_entry>& entries, std::size_t limit) const;
  [[nodiscard]] bool has_settled() const noexcept { return leaving_.empty(); }
  [[nodiscard]] bool is_stored() const noexcept override { return false; }

 private:
  struct handover_batch {
    wire::Call call;
    std::vector<entry_ptr> keys;
    std::size_t bytes = 0;
  };

  [[nodiscard]] error check_serving(const key_entry& key) override;
  void begin_turn(const entry_ptr& key) override;
  [[nodiscard]] std::optional<wire::Reply> check_change(const key_entry& key,
                                                        const key_state& state,
                                                        const turn& current) override;
  void commit(const entry_ptr& key, wire::Reply&& reply, key_state state,
              const turn& current) override;
  void adopt(const entry_ptr& key, wire::KeyHandover moved, time_point deadline,
             reply_callback done) override;
  void drop_unless_needed(const entry_ptr& key) override;
  void on_drop(key_entry& key) override;

  void review(key_entry& key);
  void open_shards(const service_placement& placement, bool is_open);
  void find_leaving_keys();
  void drop_idle_keys();
  void continue_handovers();
  void add_to_batch(const std::string& name, std::vector<handover_batch>& batches);
  void hand_over(handover_batch batch);
  void announce_progress();
  void follow_into_store();

  bool are_shards_open_ = false;    // to local callers
  bool has_seen_store_ = false;     // Keys may be in the store, so none may start empty any more.
  std::set<std::string> leaving_;   // keys that belong to other nodes
  std::set<std::string> erased_;    // keys that stay only for their version
  std::set<std::string> troubled_;  // keys that may have a timer that has failed
  std::size_t handover_bytes_ = 0;  // under way
  // The keys take turns, so that one owner that fails holds up no other.
  std::string last_handover_;
  std::uint64_t placement_hash_ = 0;
};

}  // namespace troupe::cluster
