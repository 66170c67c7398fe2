#pragma once

#include <string>
#include <unordered_map>
#include <utility>

#include "actors/cluster/entities/deliveries.hpp"
#include "actors/cluster/entities/due_key_search.hpp"
#include "actors/cluster/entities/key_commits.hpp"
#include "actors/cluster/entities/key_limits.hpp"
#include "actors/cluster/entities/memory_keys.hpp"

namespace troupe::cluster {

/// What a cluster adds to the keys of one service whose state is in the store: it claims a key, lets no request into its
/// mailbox that has run before, and ends its claim (docs/decisions/0093-stored-keys-use-the-one-mailbox.md).
///
///   submit -> claim -> lookup -> admit -> mailbox -> handler -> key_commits -> answer
///
/// It lives as long as its node's cluster, because callbacks refer to it.
class stored_keys {
 public:
  /// `in_memory` has the mailboxes.
  stored_keys(cluster_parts parts, std::string service, const call_slots& slots,
              memory_keys& in_memory);
  ~stored_keys();
  stored_keys(const stored_keys&) = delete;
  stored_keys& operator=(const stored_keys&) = delete;

  /// Drops all keys.
  void configure(key_limits limits);
  void drop_all();
  /// See `memory_keys::submit`.
  void submit(arriving_call&& arriving, reply_callback done);
  /// To be called after records have changed.
  void apply_placement();
  /// The store may lack what the keys in memory have, and have work that they have finished.
  void forget_all();
  /// To be called after the wall clock was corrected.
  void apply_clock();
  /// Drops idle keys, and finds and runs pending work.
  void tick();
  [[nodiscard]] std::size_t size() const noexcept { return by_name_.size(); }
  [[nodiscard]] deliveries& work() noexcept { return deliveries_; }

  /// Deletes the row of the watch, or of those that it `cancels`. Its watcher is a key of this service.
  void remove_watches(const wire::Watch& watch, reply_callback done);
  /// The row of the watch gets its life with the next write, if this node has claimed its watcher.
  void update_watch(const wire::Watch& watch);
  /// Whether a write that has failed since the last call may have recorded watches, which nobody has begun.
  [[nodiscard]] bool take_doubt_of_watches() noexcept {
    return std::exchange(doubts_watches_, false);
  }

  // The rest is for its parts.
  void doubt_watches() noexcept { doubts_watches_ = true; }
  /// Null unless it is in the memory.
  [[nodiscard]] key_ptr find(std::string_view name) const;
  /// Returns null if there is no room for a new key.
  [[nodiscard]] key_ptr use(const std::string& name, bool ignores_limit = false);
  [[nodiscard]] const stored_key& least_used() const { return *by_use_.front(); }
  void add_request(const key_ptr& key, request_ptr request);
  /// For a request that was not admitted.
  void reject(const stored_key& key, const stored_request& request, const error& reason);
  /// For a request that was admitted. `advance` must follow.
  static void answer(stored_key& key, const request_ptr& request, wire::Reply&& reply);
  /// The request no longer counts as open, which may precede its answer.
  static void close(stored_key& key, stored_request& request);
  /// Does what the key can do now.
  void advance(const key_ptr& key);
  void drop(key_ptr key, const std::string& reason = "the key has moved");
  void count_kept_bytes(stored_key& key);
  void forget_troubles_of(const std::string& name) {
    in_memory_.read_news();
    troubles().forget(name);
  }

  /// For a callback about the key that never comes at once.
  template <class Callback>
  auto then_advance(const key_ptr& key, Callback callback) {
    return [this, key, callback = std::move(callback)](auto&&... results) mutable {
      callback(std::forward<decltype(results)>(results)...);
      advance(key);
      deliveries_.begin_waiting();
    };
  }

  [[nodiscard]] bool owns(const std::string& key) const;
  [[nodiscard]] bool others_have_settled() const;
  /// What an outbox may have in memory.
  [[nodiscard]] key_outbox::window_size outbox_window() const;
  [[nodiscard]] const cluster_parts& parts() const noexcept { return parts_; }
  [[nodiscard]] const std::string& service() const noexcept { return service_; }
  [[nodiscard]] const key_limits& limits() const noexcept { return limits_; }
  [[nodiscard]] key_troubles& troubles() noexcept { return in_memory_.troubles(); }
  [[nodiscard]] key_commits& commits() noexcept { return commits_; }

 private:
  void adopt_all(wire::Call&& call, time_point deadline, reply_callback done);
  [[nodiscard]] error check_owner(const stored_key& key) const;
  void admit_arrivals(const key_ptr& key);
  void claim(const key_ptr& key);
  [[nodiscard]] error load(const key_ptr& key, store_response stored, time_point start);
  [[nodiscard]] error check_limits(const stored_key& key, stored_request& request) const;
  void admit(const key_ptr& key, const request_ptr& request);
  [[nodiscard]] bool answers_without_handler(const key_ptr& key, const request_ptr& request);
  void hold(const key_ptr& key, const request_ptr& request, std::function<void()> proceed);
  void run_own(const key_ptr& key, const request_ptr& request);
  void run_unless_delivered(const key_ptr& key, const request_ptr& request);
  void run(const key_ptr& key, const request_ptr& request);

  cluster_parts parts_;
  const std::string service_;
  const call_slots& slots_;
  memory_keys& in_memory_;
  key_limits limits_;
  std::unordered_map<std::string_view, key_ptr> by_name_;
  std::list<key_ptr> by_use_;   // the least recently used one first
  std::size_t kept_bytes_ = 0;  // of all claims
  std::uint64_t placement_hash_ = 0;
  bool doubts_watches_ = false;
  key_commits commits_{*this};
  deliveries deliveries_{parts_, *this};
  due_key_search search_{parts_, *this};
};

}  // namespace troupe::cluster
