#pragma once

#include <list>
#include <map>
#include <set>
#include <tuple>

#include "actors/cluster/entities/notice_queue.hpp"
#include "actors/cluster/entities/watch_search.hpp"
#include "actors/cluster/entities/watched_lives.hpp"

namespace troupe::cluster {

/// A watcher that stays on this node, and whose notice need not be serializable.
class local_watcher : public interface {
 public:
  [[nodiscard]] virtual bool has_cancelled() const = 0;
  /// It keeps `under_way` until the watcher has been given the notice.
  virtual void notify(const actor_down& down, std::shared_ptr<void> under_way) = 0;
};

struct new_watch {
  wire::Watch record;
  std::shared_ptr<local_watcher> local = {};  // null if `record` has the notice
  std::shared_ptr<void> counted = {};         // see `local_actors::count_watch`
  std::shared_ptr<void> order_mark = {};      // for its first question; see `call_request`
  // Null unless the handler of a stored key has made it. The turn of that handler has the same copy of `record`, and marks
  // it when it records the watch. That may follow the start of the watch, since a handler that awaits lets its effects out.
  std::shared_ptr<wire::Watch> change = {};
};

inline constexpr std::size_t max_watches = 1U << 20U;  // of one node

/// The watches that cross nodes, or may come to. Each is on one node, its *home*, which alone sends its notice: the owner
/// of the watcher if that is a key of the cluster, and else the node on which the watch began.
///
/// A watch first learns the `Life` of its actor, and then waits for the announcement of its end. Announcements may be lost,
/// and a node that dies makes none. So after each change of the members or the links, and once a minute, a *review* asks the
/// present owners about all lives. It also passes watches on to their new homes. It goes in slices, so that heartbeats pass.
///
/// A notice must not pass the last sends of its actor. If that actor's node had open sends at the end, the watch stays until
/// the node has none of them left for this watcher, or is gone. So a slow receiver holds up only its own notices.
///
/// The watches of a stored key also have rows, see `recorded_watches`. After a crash, `watch_search` brings them back.
class watch_table {
 public:
  watch_table(cluster_parts parts, incoming_calls& incoming, notice_queue::starter start)
      : parts_(parts),
        incoming_(incoming),
        start_(start),
        notices_(parts, std::move(start), [this] { search_.repeat_soon(); }),
        search_(parts, incoming, std::bind_front(&watch_table::restore, this)) {}

  /// A record that `cancels` ends the watches between its two actors, also at their home.
  void add(new_watch added);
  /// Executes ADOPT_WATCHES.
  [[nodiscard]] wire::Reply adopt(const wire::Order& order);
  void receive(const wire::Ends& ends);
  /// To be called after records or links have changed.
  void review();
  void tick();
  /// To be called at `next_due`.
  void wake();

  [[nodiscard]] time_point next_due() const noexcept { return due_; }
  /// Whether no watch needs another home, and all notices have arrived.
  [[nodiscard]] bool has_handed_over() const noexcept {
    return notices_.empty() && leaving_.empty() && !cursor_ && !needs_pass_;
  }

 private:
  using watch_id = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;  // actor, watcher, own
  struct known_end {
    end_reason reason = end_reason::absent;
    error problem;
    wire::Life::OpenSends sends;
    time_point since;
  };
  struct held_watch : new_watch {
    time_point added;
    std::uint64_t reviewed = 0;  // in this round
    bool awaits_retry = false;
    bool is_asking = false;
    std::optional<time_point> missed = {};  // since when the owner has lacked it without a reason
    std::unique_ptr<known_end> ended = {};  // while it waits for the last sends
  };
  using position = std::map<watch_id, held_watch>::iterator;
  struct order_draft {
    wire::Call call;
    std::vector<watch_id> ids = {};
    std::size_t bytes = 0;
  };

  [[nodiscard]] static watch_id id_of(const wire::Watch& record);
  [[nodiscard]] local_actors& actors() const { return *parts_.context.services.actors(); }
  position insert(new_watch added);
  [[nodiscard]] bool restore(wire::Watch record);
  /// Takes over the mark of its `change`.
  static bool is_recorded(held_watch& watch);
  void record_life(held_watch& watch);
  void remove_rows(const wire::Watch& record);
  void record_cancellation(held_watch& watch);
  [[nodiscard]] const provider* other_home(const held_watch& watch) const;
  [[nodiscard]] bool has_lost_watcher(const held_watch& watch) const;
  [[nodiscard]] const provider* owner_of_watched(const wire::Watch& record) const;
  /// Returns how many it has visited.
  std::size_t continue_pass(std::list<order_draft>& drafts);
  void visit(position watch, std::list<order_draft>& drafts);
  void pass_on(position watch, const provider& home, std::list<order_draft>& drafts);
  void check(position watch, std::list<order_draft>& drafts);
  [[nodiscard]] static wire::Order& order_for(position watch, wire::Order::Kind kind,
                                              const provider& target,
                                              std::list<order_draft>& drafts);
  void miss_owner(position watch);
  void receive_lives(const std::vector<watch_id>& ids, std::uint64_t round,
                     const wire::Reply& reply);
  void receive_life(position watch, const wire::Life& found);
  void receive_end(position watch, const wire::Life& found, end_reason reason);
  void check_sends(position watch, std::list<order_draft>& drafts);
  void receive_sends(position watch, bool have_ended);
  void end_adoption(const std::vector<watch_id>& ids, const wire::Reply& reply);
  void notify(position watch, end_reason reason, error problem = {});
  void retry(position watch);
  void visit_after(position watch, duration pause);
  void erase(position watch);
  void send_all(std::list<order_draft>& drafts, const std::shared_ptr<void>& order_mark = {});
  void count_abandoned();

  cluster_parts parts_;
  incoming_calls& incoming_;
  notice_queue::starter start_;
  notice_queue notices_;
  watch_search search_;
  std::map<watch_id, held_watch> watches_;
  std::set<watch_id> leaving_;                         // They have another home.
  std::set<std::pair<time_point, watch_id>> retries_;  // They may have ended since.
  std::uint64_t round_ = 1;
  std::optional<watch_id> cursor_;  // of the pass over all watches that is under way
  bool needs_pass_ = false;         // after that one
  time_point due_ = time_point::max();
  time_point next_round_;
  std::size_t open_watches_ = 0;  // in orders that are under way
  // The journeys of the watches that were adopted last, in case their orders come again.
  std::set<std::uint64_t> adopted_;
  std::deque<std::uint64_t> adoption_order_;
};

}  // namespace troupe::cluster
