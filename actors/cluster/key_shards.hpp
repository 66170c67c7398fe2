#pragma once

#include <list>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/cluster/kept_requests.hpp"
#include "actors/cluster/key_outbox.hpp"
#include "actors/cluster/key_queue.hpp"
#include "actors/cluster/service_directory.hpp"

namespace troupe::cluster {

/// What a key has while this node has claimed it in the store.
struct key_claim {
  std::uint64_t fencing = 0;
  kept_requests requests;
  key_outbox outbox;
  time_point trusted_until;  // After that, no send leaves before the store has confirmed the claim.
  bool has_work_row = false;             // The row `timers` is not empty.
  std::uint64_t full_size = UINT64_MAX;  // of the outbox when its backlog last had no room
  std::size_t counted_bytes = 0;         // of `requests` and `outbox`
};

struct direct_call;

/// What local callers keep at a key. See `direct_keys`.
struct direct_turns {
  std::list<std::shared_ptr<direct_call>> waiting = {};
  std::optional<time_point> last_deadline =
      {};  // of all their calls, while one of these has the key
  // The rest is for `memory_keys::attend`.
  std::uint32_t failures = 0;
  errc last_error = errc::none;
  bool is_reported = false;
};

struct key_entry {
  std::string name;
  key_state state = {};
  std::uint64_t version = 0;  // counts the changes of the state
  std::unique_ptr<key_claim> claim = {};
  key_queue waiting = {};
  std::uint64_t hold = 0;                          // of the request that runs; 0 if none does
  std::unique_ptr<wire::KeyHold> awaited_by = {};  // who waits for that request
  duration busy_time{0};
  bool is_busy = false;         // with a request, the store or a handover
  bool may_have_moved = false;  // A handover has begun, so another node may have a newer state.
  bool is_dropped = false;
  bool awaits_timer = false;  // The request of a timer waits or runs.
  bool awaits_upkeep = false;
  time_point used = {};
  std::list<std::shared_ptr<key_entry>>::iterator position = {};  // in `key_shard::by_use`
  direct_turns direct = {};

  [[nodiscard]] bool is_delivering() const { return claim && claim->outbox.is_delivering(); }
  /// For a key in memory, after a success.
  void change_state(key_state&& changed) {
    state = changed.is_erased ? key_state{} : std::move(changed);
    ++version;
  }
};

/// Which keys belong to this node. Unlike a `service_placement`, it stays valid when records change.
class key_ownership {
 public:
  explicit key_ownership(std::span<const provider> owners);
  [[nodiscard]] bool includes(std::uint64_t key_hash) const;

 private:
  struct weight {
    std::uint64_t name_hash = 0;
    std::uint32_t capacity = 0;
    bool is_self = false;
  };
  std::vector<weight> owners_;
};

struct key_shard {
  std::unordered_map<std::string_view, std::shared_ptr<key_entry>> entries;
  std::list<std::shared_ptr<key_entry>> by_use;  // the least recently used one first
  std::optional<key_ownership>
      own;  // the keys on which local callers may begin requests by themselves
  std::uint64_t last_hold = 0;

  /// Null for an unknown key.
  [[nodiscard]] std::shared_ptr<key_entry> find(std::string_view name) const;
  std::shared_ptr<key_entry> add(const std::string& name);
  void mark_as_used(key_entry& key, time_point now);
  /// Gives the key to a request. The worker leaves with it, so one that fails or is late is never used again.
  [[nodiscard]] key_state lend_state(key_entry& key) {
    key.hold = ++last_hold;
    key.is_busy = true;
    key.may_have_moved = false;
    return {key.state.bytes, std::move(key.state.worker), key.state.timers};
  }
};

/// The keys of one service that are in the memory of this node. This class is for one thread, and `direct_keys` for many.
class key_shards : public interface {
 public:
  /// The right to use a shard and its keys. A thread may have it twice, but only for one shard at a time.
  class access {
   public:
    access(key_shards& shards, std::size_t index) : shards_(shards), index_(index) {
      shards_.lock(index_);
    }
    ~access() { shards_.unlock(index_); }
    access(const access&) = delete;
    access& operator=(const access&) = delete;
    key_shard* operator->() const noexcept { return &shards_.shards_[index_]; }

   private:
    key_shards& shards_;
    std::size_t index_;
  };

  explicit key_shards(std::size_t count) : shards_(count) {}

  [[nodiscard]] access of(std::uint64_t key_hash) { return {*this, key_hash % shards_.size()}; }
  [[nodiscard]] access of(std::string_view key) { return of(stable_hash(key)); }
  template <class Visitor>
  void for_each(const Visitor& visit) {
    for (std::size_t index = 0; index < shards_.size(); ++index) visit(access(*this, index));
  }

  /// Executes LIST_KEYS.
  [[nodiscard]] wire::Reply list_keys(const std::string& after, std::size_t limit);
  /// Changes the number of keys, and returns it.
  virtual std::int64_t count_keys(std::int64_t added) { return keys_ += added; }

 private:
  virtual void lock(std::size_t /*index*/) {}
  virtual void unlock(std::size_t /*index*/) {}

  std::vector<key_shard> shards_;
  std::int64_t keys_ = 0;
};

/// Returns `too_large` unless the state fits into half a message, together with `other_bytes`.
[[nodiscard]] error check_state_size(const key_state& state, std::size_t other_bytes,
                                     const cluster_section& settings);
[[nodiscard]] inline bool is_failure_of_key(const error& problem) {
  return problem && verdict_on(problem).counts_against != blame::nobody;
}

}  // namespace troupe::cluster
