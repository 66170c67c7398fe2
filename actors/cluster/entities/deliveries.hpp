#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"
#include "actors/cluster/entities/outbox_call.hpp"
#include "actors/cluster/entities/stored_key.hpp"
#include "messages/timer_schedule.hpp"

namespace troupe::cluster {

class stored_keys;

/// Paces the pending work of the stored keys of one service: their due timers, their sends, and the upkeep of their outboxes.
///
///   alarm of the key, schedule, or index of the store --> lane --> open --> done
///      ^                                                             |----> dead letter
///      '--------------------------- backoff -------------------------'
///
/// Keys take turns in a lane. Work has lanes of its own for each receiving service, and again once it has failed,
/// so that failures hold up nothing that works. The work itself stays with its key: this class has only names, and
/// may forget those, which the next search finds again.
class deliveries {
 public:
  static constexpr duration search_period = std::chrono::seconds(30);

  deliveries(cluster_parts parts, stored_keys& keys) : parts_(parts), keys_(keys) {}

  /// To be called after the work of the key has changed.
  void review(stored_key& key);
  /// For a key that a search has found, or that must be read again.
  void add(const std::string& name, const due_key& found);
  void review_later(const std::string& name);
  /// The key leaves the memory, and with that its alarm.
  void forget(const std::string& name, time_point next_timer);

  void review_lanes();
  void begin_waiting();
  void tick();
  /// Begins what is due. To be called at `cluster_context::keys_due`.
  void wake();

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
    std::size_t slots = 0;        // see `pace`
    std::uint64_t round = 0;
    time_point last_start;
  };
  /// Its holder waits for a key or a service, but never for another slot.
  struct slot {
    lane_id id;
    std::uint64_t round = 0;
  };
  struct open_send {
    key_ptr key;
    key_outbox::address target;
    receiver_kind receiver = receiver_kind::plain;
    std::vector<std::uint64_t> positions = {};
  };
  struct planned_review : detail::scheduled_item {
    const std::string* name = nullptr;
    time_point due = time_point::max();
  };

  [[nodiscard]] static record record_of(std::uint32_t failures, bool has_reason);
  [[nodiscard]] static lane_id lane_of(const key_outbox::receiver& target);
  [[nodiscard]] time_point enqueue(const lane_id& id, const std::string& name);
  /// `time_point::max()` removes the key from the schedule.
  void set_review(const std::string& name, time_point due);
  [[nodiscard]] time_point review_of(const std::string& name) const;
  [[nodiscard]] bool may_plan() const;
  [[nodiscard]] time_point review_outbox(const stored_key& key);
  void check_store();
  void request_wake() const;
  [[nodiscard]] time_point at_next_tick(time_point due) const;
  [[nodiscard]] slot acquire(const lane_id& id);
  void release(const slot& taken, bool has_failed);
  void pace(const lane_id& id, const wire::ServiceLoad& receiver, duration elapsed,
            bool has_succeeded);
  void begin(const lane_id& id, const std::string& name);
  void begin_turn(const lane_id& id, const key_ptr& key);
  [[nodiscard]] key_outbox::receiver* next_receiver(const lane_id& id, const stored_key& key) const;
  void begin_send(const lane_id& id, const key_ptr& key);
  void end_sends(const open_send& sent, const wire::Reply& reply);
  void end_send(const open_send& sent, std::size_t index, const wire::Reply& reply,
                bool is_refusal);

  cluster_parts parts_;
  stored_keys& keys_;
  // When each key must be looked at. One that is not in memory is loaded then.
  std::map<std::string, planned_review> reviews_;
  detail::timer_schedule<planned_review> schedule_;
  std::map<lane_id, lane> lanes_;
  std::uint64_t last_round_ = 0;
  time_point last_tick_;
  time_point last_wake_;
  time_point next_second_;
  time_point next_store_check_;  // `time_point::max()` while one runs
  bool is_beginning_ = false;
};

}  // namespace troupe::cluster
