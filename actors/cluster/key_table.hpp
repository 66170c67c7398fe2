#pragma once

#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "actors/cluster/cluster_parts.hpp"
#include "actors/cluster/timer_schedule.hpp"

namespace troupe::cluster {

struct key_limits {
  std::uint32_t max_keys = 100'000;
  duration idle_time{0};  // A key without requests is dropped after this time; 0 means never.
  std::uint32_t max_timers = 0;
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
///
/// Timers are a part of the state. The request of one removes it, so it comes again until it succeeds.
class key_table {
 public:
  key_table(cluster_parts parts, std::string service, const call_slots& slots)
      : parts_(parts), service_(std::move(service)), slots_(slots) {}

  /// Drops all keys, and follows this offer from now on.
  void configure(const wire::Offer& offer, key_limits limits);
  void submit(wire::Call call, time_point deadline, std::stop_token cancel, reply_callback done);
  /// To be called after records have changed.
  void apply_placement();
  /// Drops idle keys, runs timers and repeats handovers that have failed.
  void tick();

  /// By their failures and waiting requests, and then by their busy time.
  [[nodiscard]] std::vector<key_report> worst(std::size_t count) const;
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] bool has_settled() const noexcept { return leaving_.empty(); }

 private:
  struct waiting_request {
    wire::Call call;
    time_point deadline;
    reply_callback done;
    std::stop_token cancel = {};
    bool is_timer = false;  // It gets its payload when its turn has come.
  };
  struct entry {
    std::string name;
    key_state state = {};
    std::uint64_t version = 0;  // counts the changes of the state
    std::uint64_t fencing = 0;  // 0: not claimed in the store
    std::list<waiting_request> waiting = {};
    std::size_t waiting_bytes = 0;
    std::uint64_t hold = 0;                          // of the request that runs; 0 if none does
    std::unique_ptr<wire::KeyHold> awaited_by = {};  // who waits for that request
    duration busy_time{0};
    bool is_busy = false;         // with a request, the store or a handover
    bool may_have_moved = false;  // A handover has begun, so another node may have a newer state.
    bool is_dropped = false;
    bool awaits_timer = false;  // The request of a timer waits or runs.
    time_point used = {};
    std::list<std::shared_ptr<entry>>::iterator position = {};  // in `by_use_`
  };
  using entry_ptr = std::shared_ptr<entry>;

  [[nodiscard]] const member* owner(const std::string& key);
  [[nodiscard]] error check_serving(const entry& key);
  [[nodiscard]] entry_ptr use(const std::string& key);
  [[nodiscard]] wire::Reply adopt(entry& key, wire::Call& call);
  void advance(const entry_ptr& key);
  void claim(const entry_ptr& key);
  void execute(const entry_ptr& key);
  void commit(const entry_ptr& key, wire::Reply reply, key_state state, const reply_callback& done);
  [[nodiscard]] wire::Reply uncommitted(const std::string& reason) const;
  void write(const entry_ptr& key, bool is_erased, wire::Reply reply,
             const reply_callback& respond);
  [[nodiscard]] bool make_room();
  void schedule_timers(const entry& key);
  void run_timer(const std::string& name);
  void find_stored_timers(const std::string& after, std::uint64_t placement);
  void continue_handovers();
  void hand_over(const entry_ptr& key, const member& successor, std::size_t bytes);
  void drop(entry_ptr key);
  void drop_all();

  // key_troubles.cpp
  void enqueue(entry& key, waiting_request request);
  [[nodiscard]] static waiting_request dequeue(entry& key,
                                               std::list<waiting_request>::iterator position);
  void count_failure(const std::string& key, errc code);
  void forget_old_failures();
  void send_search(wire::Order search, const wire::KeyHold& next);
  void find_circle(const wire::Order& search);
  void break_circle(entry& key, const wire::Order& search);

  cluster_parts parts_;
  std::string service_;
  const call_slots& slots_;
  std::uint64_t last_hold_ = 0;
  std::map<std::string, key_report>
      failing_;  // A key without a state has no entry between its requests.
  bool is_stored_ = false;
  key_limits limits_;
  std::map<std::string, entry_ptr> entries_;
  std::list<entry_ptr> by_use_;     // the least recently used one first
  std::set<std::string> leaving_;   // keys in memory that belong to other nodes
  std::set<std::string> erased_;    // keys in memory that stay only for their version
  std::size_t handover_bytes_ = 0;  // under way
  // The keys take turns, so that one owner that fails holds up no other.
  std::string last_handover_;
  std::uint64_t placement_hash_ = 0;
  std::uint64_t evictions_ = 0;
  timer_schedule timers_;
  time_point next_search_;  // for timers in the store; `time_point::max()` while one runs
};

}  // namespace troupe::cluster
