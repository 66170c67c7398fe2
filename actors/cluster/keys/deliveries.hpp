#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"
#include "actors/cluster/keys/key_entries.hpp"
#include "actors/cluster/keys/outbox_call.hpp"
#include "actors/cluster/keys/timer_schedule.hpp"

namespace troupe::cluster {

class key_table;

/// Runs the pending work of the stored keys of one service: their timers, their sends, and the upkeep of their outboxes.
///
///   schedule, or index of the store --> lane --> open --> done
///      ^                                           |----> dead letter
///      '------------------ backoff ----------------'
///
/// Keys take turns in a lane. Work has lanes of its own for each receiving service, and again once it has failed,
/// so that failures hold up nothing that works. The work itself stays with its key: this class has only names, and
/// may forget those, which the next search finds again.
class deliveries {
 public:
  static constexpr duration search_period = std::chrono::seconds(30);

  deliveries(cluster_parts parts, key_table& keys) : parts_(parts), keys_(keys) {}

  /// To be called after the work of the key has changed.
  void review(key_entry& key);
  /// For a key that a search has found, or that must be read again.
  void add(const std::string& name, const due_key& found);
  void review_later(const std::string& name);
  /// The key leaves the memory.
  void forget(const std::string& name);

  void review_lanes();
  void begin_waiting();
  void tick();
  /// Begins what is due. To be called at `cluster_context::keys_due`.
  void wake();

  /// Makes the request that of the next timer, and returns its name. Earlier requests may have left none that is due.
  [[nodiscard]] std::optional<std::string> prepare_timer(const key_entry& key,
                                                         waiting_request& request) const;
  void fail_timer(key_entry& key, const std::string& name, const error& problem);

 private:
  enum class record : std::uint8_t { untried, failed, keeps_failing };
  struct lane_id {
    turn_kind kind = turn_kind::call;  // which stands for a send
    record history = record::untried;
    std::string receiver = {};

    auto operator<=>(const lane_id&) const = default;
  };
  struct lane {
    std::deque<std::string> waiting;
    std::set<std::string> names;  // of those
    std::size_t open = 0;         // in this round
    std::size_t failed = 0;       // They keep their slots until the next second.
    std::size_t withheld = 0;     // slots; see `pace`
    std::uint64_t round = 0;
    time_point last_start;
  };
  /// Its holder waits for a key or a service, but never for another slot.
  struct slot {
    lane_id id;
    std::uint64_t round = 0;
  };
  struct open_send {
    std::shared_ptr<key_entry> key;
    std::uint64_t fencing = 0;
    key_outbox::address target;
    std::uint64_t position = 0;
  };

  [[nodiscard]] static record record_of(std::uint32_t failures, const std::string& reason);
  [[nodiscard]] static lane_id lane_of(const key_outbox::receiver& target);
  [[nodiscard]] time_point enqueue(const lane_id& id, const std::string& name);
  [[nodiscard]] time_point review_timers(const key_entry& key);
  [[nodiscard]] time_point review_outbox(const key_entry& key);
  void check_store();
  void request_wake() const;
  [[nodiscard]] time_point at_next_tick(time_point due) const;
  [[nodiscard]] slot acquire(const lane_id& id);
  void release(const slot& taken, bool has_failed);
  void pace(const lane_id& id, const wire::ServiceLoad& receiver, duration elapsed);
  void begin(const lane_id& id, const std::string& name);
  void begin_turn(const lane_id& id, const std::shared_ptr<key_entry>& key);
  [[nodiscard]] key_outbox::receiver* next_receiver(const lane_id& id, const key_entry& key) const;
  void begin_send(const lane_id& id, const std::shared_ptr<key_entry>& key);
  void end_send(const open_send& sent, const wire::Reply& reply, bool is_refusal);

  cluster_parts parts_;
  key_table& keys_;
  timer_schedule schedule_;
  std::map<lane_id, lane> lanes_;
  std::uint64_t last_round_ = 0;
  time_point last_tick_;
  time_point last_wake_;
  time_point next_second_;
  time_point next_store_check_;  // `time_point::max()` while one runs
  bool is_beginning_ = false;
};

}  // namespace troupe::cluster
