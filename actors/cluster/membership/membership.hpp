#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/cluster/membership/member_table.hpp"

namespace troupe::cluster {

/// Decides who belongs to the cluster, and keeps the views of all members equal.
///
///   joining --it hears a majority--> up --it says so--> left
///                                   |  ^
///        a majority has suspected   |  |  it hears a majority again,
///        it for 14 intervals        v  |  and begins a new incarnation
///                                   down
///
/// Suspicion is local and ends with the next heartbeat. Each heartbeat names the suspects of its sender.
/// So every member probes every other on behalf of all, and one bad link evicts nobody. A heartbeat also
/// has a digest of the view; a node asks one of the members whose digest differs for all records.
///
/// A heartbeat that does not name its receiver *vouches* for it. A node has *tenure* while a majority vouches for it, and
/// only then serves its keys in memory. That ends before the others can declare it down, also if it is paused meanwhile.
///
/// An eviction is *unconfirmed* until a majority of the former voters knows it. Until then the evicted member counts as a vote
/// against everything. Otherwise a cluster could shrink step by step, while those that it has evicted still form a majority.
///
/// This is no consensus on who the voters are. Stored keys and singletons do not depend on it: the fencing numbers of the
/// store exclude two writers.
class membership {
 public:
  using sender = std::function<void(const std::string& member, const wire::Frame&)>;

  /// Suspicion takes at most 7 intervals, so a member is down within 22, and a pause of 10 is harmless.
  static constexpr int stable_intervals = 14;
  /// The time for a new link. A member that is known by gossip only is suspect after it.
  static constexpr int intervals_to_connect = 6;
  /// For how long a heartbeat vouches. Its sender keeps to that for one more, which is still less than `stable_intervals`.
  static constexpr int vouched_intervals = 12;

  /// Two halves between which the store decides.
  struct split {
    split_claim claim;  // without its time
    bool has_oldest = false;
  };

  membership(cluster_context& context, wire::Member self, sender send);

  void link_up(const wire::Member& peer);
  void link_down(const std::string& name);
  void receive(const std::string& name, wire::Heartbeat heartbeat);
  void receive(const wire::View& view);
  /// To be called twice in each interval. `stall` is the time for which this node did not run.
  void tick(duration stall);

  /// No cluster exists that this node could join, so it does not wait for the view of another.
  void form_new_cluster();
  /// Changes the record of this node, and sends it to all members.
  void update_self(const std::function<void(wire::Member&)>& change);
  /// Declares a member down without a majority, because an operator knows that it will not return.
  [[nodiscard]] error remove(const std::string& name);
  /// This node has learned that it was declared down.
  void accept_eviction();
  /// This node was unsure, and has the view of the member, which belongs to a running cluster. It stays up only if it could
  /// have joined through that member.
  void rejoin_through(const std::string& name);
  /// The member has said that it knows that it is down.
  void release_promise(const std::string& name);
  /// While a node is unsure whether it is part of a larger cluster, it knows no owner of any key. See `former_members`.
  void set_unsure(bool is_unsure);

  [[nodiscard]] std::optional<split> find_split();
  /// The store has granted the claim until this time.
  void win_split(const split_claim& claim, time_point end);

  [[nodiscard]] member_table& table() noexcept { return table_; }
  [[nodiscard]] const member& self() const noexcept { return table_.self(); }
  /// Whether this node has been up, and now does not hear a majority or was declared down.
  [[nodiscard]] bool is_partitioned() const;
  [[nodiscard]] bool is_unsure() const noexcept { return is_unsure_; }
  /// Until then, no other member takes over the keys of this node.
  [[nodiscard]] time_point tenure_end();
  /// Whether a member that is down may still have tenure by the word of this node. No key may begin meanwhile.
  [[nodiscard]] bool has_open_promise();
  /// How often this node has learned that it was declared down.
  [[nodiscard]] std::uint64_t evictions() const {
    return context_.counters.events[static_cast<std::size_t>(event::evicted)];
  }
  /// Returns why this node must not write shared state, if there is a reason.
  [[nodiscard]] error check_writing() const;
  /// The store of the oldest member that has used one. It is the store of the cluster.
  [[nodiscard]] const std::string& store_id() const noexcept { return store_id_; }

 private:
  enum class vote : std::uint8_t { lost, left_to_store, won };
  using opinion = std::function<bool(const member&)>;

  void receive_own_name(const wire::Member& record);
  void update_suspicion(member& peer);
  void come_up();
  void update_majority();
  void update_accusation(member& suspect);
  void declare_down(member& suspect, bool is_confirmed);
  /// `barred` are those that the store has just barred for good.
  void confirm_evictions(const std::vector<voter_id>& barred);
  /// As `counter` would count them. If that is another member, this node does not count.
  [[nodiscard]] vote count_votes(const member& counter, const opinion& agrees);
  [[nodiscard]] bool has_majority_without_self(const member& peer);
  [[nodiscard]] bool may_come_up();
  [[nodiscard]] bool is_due_for_eviction(const member& suspect) const;
  [[nodiscard]] wire::Frame make_heartbeat();
  void send_heartbeat(member& peer, const wire::Frame& heartbeat);
  void send_heartbeats();
  void broadcast(const member& changed);

  cluster_context& context_;
  member_table table_;
  sender send_;
  bool has_view_ = false;
  bool has_majority_ = false;
  bool is_unsure_ = false;
  bool inherits_vote_ = false;            // from a predecessor that was still up
  std::optional<time_point> tenure_end_;  // `nullopt` until it is needed in this tick
  time_point split_won_until_ = time_point::min();
  time_point last_majority_;
  std::string store_id_;
  time_point next_heartbeat_;
  time_point doubts_itself_until_;
  std::uint64_t rival_id_ = 0;  // the last other node that had this name
  int rival_claims_ = 0;
};

}  // namespace troupe::cluster
