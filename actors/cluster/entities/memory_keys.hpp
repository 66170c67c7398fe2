#pragma once

#include <list>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/entities/key_fetches.hpp"
#include "actors/cluster/entities/key_handovers.hpp"
#include "actors/cluster/entities/key_troubles.hpp"
#include "actors/cluster/entities/return_check.hpp"

namespace troupe::cluster {

/// What a cluster adds to keys whose only copy is in memory: it decides which of them run on this node, and moves the others.
/// Their messages and timers are the matter of the `key_memory`. It owns that, and so also finds the troubles of stored keys.
///
/// When the owners change, each node hands over the keys that are no longer its own, and then announces that it has
/// settled. A node begins a new key only when all others have settled or have said that they lack it (`key_fetches`), so a
/// key whose state is on its way never starts empty. It searches its keys in slices, so that heartbeats pass between them.
///
/// A node without tenure (see `membership`) keeps its keys, but runs none.
/// A node that was declared down serves and moves no key until its `return_check` has shown which are stale.
///
/// If another member stores the keys, this one hands all over and then stores, too. If that member is lost meanwhile,
/// this one stores at once, and hands the rest over to the new owners, of which it is one.
class memory_keys {
 public:
  memory_keys(cluster_parts parts, const std::string& service, absences& witnesses);
  ~memory_keys() { close(); }
  memory_keys(const memory_keys&) = delete;
  memory_keys& operator=(const memory_keys&) = delete;

  /// Replaces the former one, whose keys end.
  void set_memory(std::unique_ptr<key_memory> memory);
  /// Learns what messages have done.
  void read_news();
  /// To be called after records have changed.
  void apply_placement();
  void tick();
  /// Goes on with a search. To be called at `cluster_context::keys_due`.
  void wake();
  /// Drops all keys, and logs their loss.
  void abandon();
  /// This incarnation of the node was declared down.
  void suspend(std::uint64_t incarnation);
  void receive(const std::string& member, const wire::AbsenceReport& report);

  /// Whether the key is on this node if it lives at all. With `fetches`, it need not wait for all other keys.
  [[nodiscard]] bool is_settled(const std::string& name, bool fetches);
  /// Whether this node owns the key, and knows that it does not live.
  [[nodiscard]] bool lacks(const std::string& name) {
    return is_settled(name, false) && !memory_->exists(name);
  }

  /// Adds timers that have failed, and dead ones, until there are this many entries.
  void list_troubled_timers(std::vector<pending_entry>& entries, std::size_t limit) const;
  [[nodiscard]] bool has_settled() const noexcept {
    return handovers_.size() == 0 && !search_ && !is_suspended();
  }
  [[nodiscard]] std::size_t size() const;

  /// For a message, a handover, or an order about the key of the call. May call `done` before it returns.
  void submit(arriving_call&& arriving, reply_callback done);
  /// For an erasure: drops the chosen timers. May call `done` before it returns.
  void forget_work(const work_filter& is_chosen, std::function<void()> done);

  // These include the stored keys, of which there are `stored` in the memory.
  [[nodiscard]] key_scan scanner(std::size_t stored);
  /// Executes LIST_KEYS.
  void list(const wire::Call& call, std::size_t stored, reply_callback done);
  /// Null while the node does not run the service.
  [[nodiscard]] key_memory* memory() const noexcept { return memory_.get(); }
  [[nodiscard]] key_troubles& troubles() noexcept { return troubles_; }

 private:
  struct open_scan {
    key_slice next;
    key_visitor visit;
    std::function<void()> done;
  };

  [[nodiscard]] bool owns(const std::string& name) const;
  [[nodiscard]] bool is_suspended() const noexcept { return check_ || is_discarding_; }
  [[nodiscard]] std::vector<std::string> doubtful_keys() const;
  [[nodiscard]] wire::Reply fetch(const std::string& name, std::uint64_t placement);
  [[nodiscard]] wire::Reply adopt(wire::KeyHandover moved);
  void execute_order(const std::string& name, const wire::Order& order, time_point deadline,
                     reply_callback done);
  void review_troubled(std::size_t count);
  void close();
  void update_rules(const service_placement& placement, bool has_other_owners);
  void continue_check();
  void discard_all();
  [[nodiscard]] key_slice first_slice(std::size_t stored = 0) const;
  void scan_slice();
  void begin_search();
  void search_slice();
  void continue_handovers();
  void announce_progress();
  void follow_into_store();

  cluster_parts parts_;
  const std::string service_;
  absences& absences_;
  std::unique_ptr<key_memory> memory_;
  key_troubles troubles_{parts_, service_};
  key_fetches fetches_;
  key_handovers handovers_{parts_, service_, memory_, [this] { continue_handovers(); }};
  std::optional<return_check> check_;
  std::size_t stale_keys_ = 0;       // that it has found
  bool is_discarding_ = false;       // The check has failed, so the search drops all keys.
  std::optional<key_slice> search_;  // the next slice
  std::list<open_scan> scans_;
  bool has_seen_store_ = false;  // Keys may be in the store, so none may start empty any more.
  // What the admission was told last.
  std::uint64_t placement_hash_ = 0;
  bool others_have_settled_ = false;
  bool notes_begun_ = false;
  bool is_paused_ = false;
  bool awaits_former_owner_ = false;  // It is down, but may not have stopped yet.
  std::set<std::string> troubled_;    // keys that may have a timer that has failed
  std::string last_reviewed_;         // among them
};

}  // namespace troupe::cluster
