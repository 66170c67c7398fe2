#pragma once

#include <set>
#include <string>
#include <vector>

#include "actors/cluster/keys/key_table.hpp"

namespace troupe::cluster {

/// What a cluster adds to keys whose only copy is in memory. It borrows a key from their `key_lender` for calls that
/// come through the cluster, for timers, orders and handovers, and has an entry only while the key has any of these.
///
/// When the owners change, each node hands over the keys that are no longer its own, and then announces that it has
/// settled. A node begins a new key only when all others have settled, so a key whose state is on its way never starts empty.
///
/// If another member stores the keys, this one hands all over and then stores, too. If that member is lost meanwhile,
/// this one stores at once, and hands the rest over to the new owners, of which it is one.
class memory_keys final : public key_table {
 public:
  using key_table::key_table;

  ~memory_keys() override { close_lender(); }

  /// Replaces the former one, whose keys end. It is null if the service stores its keys.
  void set_lender(std::unique_ptr<key_lender> lender);
  /// Learns of the failures and timers of local messages.
  void read_news();
  /// To be called after records have changed.
  void apply_placement();
  /// Runs timers.
  void tick();
  /// Drops all keys, and logs their loss.
  void abandon();

  /// Adds timers that have failed, and dead ones, until there are this many entries.
  void list_troubled_timers(std::vector<pending_entry>& entries, std::size_t limit) const;
  [[nodiscard]] bool has_settled() const noexcept { return leaving_.empty(); }
  [[nodiscard]] bool is_stored() const noexcept override { return false; }
  [[nodiscard]] std::size_t size() const override;
  void for_each(const key_visitor& visit) const override;
  [[nodiscard]] key_holder holder_of(const std::string& name) const override;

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
  /// Afterwards the key has a loan or is busy, unless this returns an error.
  [[nodiscard]] error borrow(const entry_ptr& key, bool ignores_limit);
  void give_back(key_entry& key);
  void close_lender();
  void find_leaving_keys();
  void continue_handovers();
  void add_to_batch(const std::string& name, std::vector<handover_batch>& batches);
  void hand_over(handover_batch batch);
  void announce_progress();
  void follow_into_store();

  std::unique_ptr<key_lender> lender_;
  bool is_open_ = false;             // to local messages
  bool has_seen_store_ = false;      // Keys may be in the store, so none may start empty any more.
  std::set<std::string> leaving_;    // keys that belong to other nodes
  std::set<std::string> unsettled_;  // entries that stay until the others have settled
  std::set<std::string> troubled_;   // keys that may have a timer that has failed
  std::size_t handover_bytes_ = 0;   // under way
  // The keys take turns, so that one owner that fails holds up no other.
  std::string last_handover_;
  std::uint64_t placement_hash_ = 0;
};

}  // namespace troupe::cluster
