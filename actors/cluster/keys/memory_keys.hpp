#pragma once

#include <set>
#include <string>
#include <vector>

#include "actors/cluster/keys/key_fetches.hpp"
#include "actors/cluster/keys/key_table.hpp"
#include "actors/cluster/keys/return_check.hpp"

namespace troupe::cluster {

/// What a cluster adds to keys whose only copy is in memory. It borrows a key from their `key_lender` for calls that
/// come through the cluster, for timers, orders and handovers, and has an entry only while the key has any of these.
///
/// When the owners change, each node hands over the keys that are no longer its own, and then announces that it has
/// settled. A node begins a new key only when all others have settled or have said that they lack it (`key_fetches`), so a
/// key whose state is on its way never starts empty. It searches its keys in slices, so that heartbeats pass between them.
///
/// A node that was declared down serves and moves no key until its `return_check` has shown which are stale.
///
/// If another member stores the keys, this one hands all over and then stores, too. If that member is lost meanwhile,
/// this one stores at once, and hands the rest over to the new owners, of which it is one.
class memory_keys final : public key_table {
 public:
  memory_keys(cluster_parts parts, const std::string& service, const call_slots& slots,
              absences& witnesses)
      : key_table(parts, service, slots), absences_(witnesses), fetches_(parts, service) {}
  ~memory_keys() override { close_lender(); }

  /// Replaces the former one, whose keys end. It is null if the service stores its keys.
  void set_lender(std::unique_ptr<key_lender> lender);
  /// Learns of the failures and timers of local messages.
  void read_news();
  /// To be called after records have changed.
  void apply_placement();
  void tick();
  /// Runs timers, and goes on with a search. To be called at `cluster_context::keys_due`.
  void wake();
  /// Drops all keys, and logs their loss.
  void abandon();
  /// This incarnation of the node was declared down.
  void suspend(std::uint64_t incarnation);
  void receive(const std::string& member, const wire::AbsenceReport& report);

  /// Executes FETCH_KEY.
  [[nodiscard]] wire::Reply fetch(const std::string& name, std::uint64_t placement);
  /// Whether messages may enter the mailboxes without the cluster's queue.
  [[nodiscard]] bool is_open() const noexcept { return is_open_; }
  /// Whether the key is on this node if it lives at all. With `fetches`, it need not wait for all other keys.
  [[nodiscard]] bool is_settled(const std::string& name, bool fetches);
  /// Whether this node owns the key, and knows that it does not live.
  [[nodiscard]] bool lacks(const std::string& name) {
    return is_settled(name, false) && !lender_->exists(name);
  }

  /// Adds timers that have failed, and dead ones, until there are this many entries.
  void list_troubled_timers(std::vector<pending_entry>& entries, std::size_t limit) const;
  [[nodiscard]] bool has_settled() const noexcept {
    return leaving_.empty() && !search_ && !is_suspended();
  }
  [[nodiscard]] bool is_stored() const noexcept override { return false; }
  [[nodiscard]] std::size_t size() const override;
  void scan(key_visitor visit, std::function<void()> done) override;
  [[nodiscard]] key_holder holder_of(const std::string& name) const override;

 private:
  struct open_scan {
    key_slice next;
    key_visitor visit;
    std::function<void()> done;
  };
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
  void borrow_for_turn(const entry_ptr& key);
  void give_back(key_entry& key);
  void close_lender();
  void read_begun_keys();
  [[nodiscard]] bool is_suspended() const noexcept { return check_ || is_discarding_; }
  void forget(const std::string& name);
  void continue_check();
  void discard_all();
  [[nodiscard]] key_slice first_slice() const;
  void scan_slice();
  void begin_search();
  void search_slice();
  void continue_handovers();
  void add_to_batch(const std::string& name, std::vector<handover_batch>& batches);
  void hand_over(handover_batch batch);
  void announce_progress();
  void follow_into_store();

  absences& absences_;
  key_fetches fetches_;
  std::unique_ptr<key_lender> lender_;
  std::optional<return_check> check_;
  std::size_t stale_keys_ = 0;       // that it has found
  bool is_discarding_ = false;       // The check has failed, so the search drops all keys.
  std::optional<key_slice> search_;  // the next slice
  std::list<open_scan> scans_;
  bool is_open_ = false;             // to local messages
  bool notes_begun_ = false;         // for `absences_`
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
