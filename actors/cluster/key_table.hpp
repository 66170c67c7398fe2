#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"
#include "actors/cluster/key_shards.hpp"
#include "actors/cluster/timer_schedule.hpp"

namespace troupe::cluster {

struct key_limits {
  std::uint32_t max_keys = 100'000;
  duration idle_time{0};  // A key without requests is dropped after this time; 0 means never.
  std::uint32_t max_timers = 0;
  std::uint32_t max_outbox = 0;
  std::shared_ptr<key_shards> shards = {};  // if local callers share them
};

struct key_report {
  std::string key;
  std::uint64_t failures = 0;  // without those that the caller caused
  errc last_error = errc::none;
  time_point last_failure = {};
  std::size_t waiting = 0;
  duration busy_time{0};  // since the key came into memory
};

/// The keys of one keyed service on this node. The requests of a key are executed one at a time, and only
/// a success changes its state.
///
/// In memory: when the owners change, each node hands over the keys that are no longer its own, and then
/// announces that it has settled. A node begins a new key only when all others have settled, so a key
/// whose state is on its way never starts empty.
///
/// In the store: the first request claims the key, which raises its fencing number. Each response waits
/// for a write with that number, so a former owner can neither change the state nor serve a stale one.
/// If some members keep the keys in memory and others in the store, the former hand all over and then store, too.
///
/// Timers are a part of the state. The request of one removes it, so it comes again until it succeeds.
class key_table {
 public:
  key_table(cluster_parts parts, std::string service, const call_slots& slots)
      : parts_(parts), service_(std::move(service)), slots_(slots) {}
  ~key_table();
  key_table(const key_table&) = delete;
  key_table& operator=(const key_table&) = delete;

  /// Drops all keys, and follows this offer from now on.
  void configure(const wire::Offer& offer, key_limits limits);
  void submit(wire::Call&& call, time_point deadline, std::stop_token cancel, reply_callback done);
  /// Does what a local caller has left to do for a key.
  void attend(const std::shared_ptr<key_entry>& key);
  /// To be called after records have changed.
  void apply_placement();
  /// Drops idle keys, runs timers and repeats handovers that have failed.
  void tick();

  /// By their failures and waiting requests, and then by their busy time.
  [[nodiscard]] std::vector<key_report> worst(std::size_t count) const;
  [[nodiscard]] std::size_t size() const {
    return static_cast<std::size_t>(shards_->count_keys(0));
  }
  [[nodiscard]] bool is_stored() const noexcept { return is_stored_; }
  [[nodiscard]] bool has_settled() const noexcept { return leaving_.empty(); }

 private:
  using entry = key_entry;
  using entry_ptr = std::shared_ptr<entry>;

  /// A request that has its key.
  struct turn {
    request_identity identity;
    reply_callback done;
    bool is_awaited = true;  // by a caller
  };
  struct handover_batch {
    wire::Call call;
    std::vector<entry_ptr> keys;
    std::size_t bytes = 0;
  };
  struct receiving_service {
    std::uint32_t open_sends = 0;
    std::set<std::string> waiting_keys;
    std::string last_key;  // They take turns.
  };

  /// For a callback that never comes at once. Functions that take a key need access to its shard.
  template <class Callback>
  auto with_access(const entry_ptr& key, Callback callback) {
    return [this, key, callback = std::move(callback)](auto&&... results) mutable {
      {
        const auto shard = shards_->of(key->name);
        callback(std::forward<decltype(results)>(results)...);
      }
      continue_timers();
    };
  }

  [[nodiscard]] const provider* owner(const std::string& key);
  [[nodiscard]] bool owns(const std::string& key);
  [[nodiscard]] error check_serving(const entry& key);
  /// Returns null if there is no room for a new key.
  [[nodiscard]] entry_ptr use(const std::string& name, bool ignores_limit = false);
  void advance(const entry_ptr& key);
  void begin_turn(const entry_ptr& key);
  void execute(const entry_ptr& key, waiting_request request, turn current);
  void end_turn(const entry_ptr& key, const reply_callback& done, wire::Reply&& reply);
  void open_shards(const service_placement* placement);
  void find_leaving_keys();
  void drop_unless_needed(const entry_ptr& key);
  void drop_idle_keys();
  void drop(entry_ptr key);
  void drop_all();

  // key_commits.cpp
  void claim(const entry_ptr& key);
  [[nodiscard]] error load(entry& key, store_response stored);
  void execute_unless_delivered(const entry_ptr& key, waiting_request request, turn current);
  [[nodiscard]] error check_change(const entry& key, const key_state& state,
                                   const turn& current) const;
  void commit(const entry_ptr& key, wire::Reply&& reply, key_state state, const turn& current);
  void change_state(entry& key, key_state state, const turn& current);
  [[nodiscard]] wire::Reply uncommitted(const std::string& reason) const;
  void write(const entry_ptr& key, store_request request, wire::Reply&& reply, const turn& current);
  void count_kept_bytes(key_claim& claimed);
  void end_claim(entry& key);

  // key_timer_runs.cpp
  static constexpr duration timer_pause = std::chrono::seconds(1);  // after a failure; it doubles
  [[nodiscard]] bool has_timers() const noexcept {
    return limits_.max_timers > 0 || limits_.max_outbox > 0;
  }
  void schedule_timers(const entry& key);
  void tick_timers();
  void continue_timers();
  void run_timer(const std::string& name);
  [[nodiscard]] bool take_due_timer(entry& key, key_state& state, wire::Call& call) const;
  void find_stored_timers(const std::string& after, std::uint64_t placement);

  // key_sends.cpp
  void send_outbox(const entry_ptr& key);
  [[nodiscard]] result<wire::Call> outbox_call(const entry& key, const wire::KeyTimers::Send& send);
  void end_send(const entry_ptr& key, const std::string& service, std::uint64_t position,
                const error& problem);
  void resume_senders(receiving_service& receiver);

  // key_handovers.cpp
  void adopt_all(wire::Call&& call, time_point deadline, reply_callback done);
  void adopt(wire::KeyHandover moved, time_point deadline, reply_callback done);
  [[nodiscard]] wire::Reply adopt_in_memory(entry& key, wire::KeyHandover& moved);
  void adopt_in_store(const entry_ptr& key, const wire::KeyHandover& moved, const turn& current);
  void continue_handovers();
  void add_to_batch(const std::string& name, std::vector<handover_batch>& batches);
  void hand_over(handover_batch batch);
  void follow_into_store();

  // key_troubles.cpp
  void enqueue(entry& key, waiting_request request);
  [[nodiscard]] static waiting_request dequeue(entry& key,
                                               std::list<waiting_request>::iterator position);
  void count_failure(const std::string& key, errc code, std::uint32_t count = 1);
  void forget_old_failures();
  void send_search(wire::Order search, const wire::KeyHold& next);
  void find_circle(const wire::Order& search);
  void break_circle(entry& key, const wire::Order& search);
  [[nodiscard]] wire::Reply list_keys(const std::string& after, std::size_t limit) const;

  cluster_parts parts_;
  std::string service_;
  const call_slots& slots_;
  std::map<std::string, key_report>
      failing_;  // A key without a state has no entry between its requests.
  bool is_stored_ = false;
  bool are_shards_open_ = false;  // to local callers
  key_limits limits_;
  std::shared_ptr<key_shards> shards_ = std::make_shared<key_shards>(1);  // Stored keys have one.
  std::set<std::string> leaving_;   // keys in memory that belong to other nodes
  std::set<std::string> erased_;    // keys in memory that stay only for their version
  std::size_t handover_bytes_ = 0;  // under way
  // The keys take turns, so that one owner that fails holds up no other.
  std::string last_handover_;
  std::uint64_t placement_hash_ = 0;
  std::uint64_t evictions_ = 0;
  std::size_t kept_bytes_ = 0;  // of all `kept_requests`
  std::map<std::string, receiving_service> receivers_;
  timer_schedule timers_;
  time_point timers_due_until_;
  time_point timers_counted_since_;
  std::size_t open_timers_ = 0;  // of those that have begun since then
  time_point next_search_;  // for timers in the store; `time_point::max()` while one runs
};

}  // namespace troupe::cluster
