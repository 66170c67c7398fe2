#pragma once

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/entities/key_admission.hpp"
#include "actors/cluster/entities/pending_entry.hpp"

namespace troupe::cluster {

/// What a key has between two messages.
struct key_record {
  std::optional<std::string> bytes = {};
  detail::key_timers timers = {};
  std::uint64_t version = 0;          // counts the changes of the state
  std::uint64_t life = 0;             // see `Life`; 0 unless it is watched
  std::shared_ptr<void> worker = {};  // only for `loaded_key::use`
};

/// The request that has a key, and the requests that wait for it or for the key.
struct key_waits {
  std::uint64_t hold = 0;  // see `KeyHold.serial`; 0 if no request runs
  std::vector<wire::KeyHold> waiters = {};
};

struct key_summary {
  const std::string& name;
  bool has_state = false;
  bool is_stored = false;
  std::size_t waiting = 0;
  duration busy_time{0};
  const detail::key_timers* timers = nullptr;  // null if it has none
};
using key_visitor = std::function<void(const key_summary&)>;
/// Visits each key that is there all the time, and then calls its second argument, which may be at once.
using key_scan = std::function<void(key_visitor, std::function<void()>)>;
using work_filter = std::function<bool(const pending_entry&)>;

/// How a message has left a stored key.
struct key_turn {
  bool holds_key = false;     // until `loaded_key::release`
  bool was_released = false;  // by its handler
  key_state changed = {};     // It has no bytes after a failure.
  bool goes_on = false;       // It has just released the key, and its reply is yet to come.
  // What its handler has watched and unwatched, in that order. See `new_watch::change`.
  std::vector<std::shared_ptr<wire::Watch>> watches = {};
};
using turn_callback = std::function<void(wire::Reply&&, key_turn&&)>;

using turn_outputs = std::vector<std::shared_ptr<detail::turn_output>>;

/// A stored key in the memory of this node, for one claim. Its end fails the output that no `confirm` has let out.
/// Only `confirm` may call back before it returns.
class loaded_key : public interface {
 public:
  /// The reply is `misrouted` if the memory has lost the key before its turn.
  virtual void call(std::shared_ptr<const arriving_call> arriving, turn_callback done) = 0;
  /// Its next timer gets a turn, and then `key_load::on_timer_end` is called. It and `use` return false if the key is lost.
  [[nodiscard]] virtual bool ring() = 0;
  /// Takes the key between two messages and soon, until `release`. `done` gets false if it is lost.
  virtual void hold(std::function<void(bool)> done) = 0;
  /// Calls the function while the key is locked. It may change the record only while the key is held.
  [[nodiscard]] virtual bool use(const std::function<void(key_record&)>& function) = 0;
  virtual void release() = 0;
  /// The key is lost from now on, and its messages end. Its destructor does the same.
  virtual void clear() = 0;
  /// The store has this version, and the changes of the requests with these outputs. What waits for that leaves before `done`
  /// is called. An output that ends without this call never leaves.
  virtual void confirm(std::uint64_t version, const turn_outputs& outputs,
                       std::function<void()> done) = 0;
};

struct key_load {
  key_record record;
  std::function<void(bool)> done;  // It gets false if a key in memory has the name.
  std::function<void(std::uint32_t attempts, bool has_reason)> on_due_timer;
  turn_callback on_timer_end;  // Unless it holds the key, no timer was due.
};

enum class key_edit : std::uint8_t {
  none,
  change_timers,
  replace,  // The key has arrived with this record.
  erase,    // as by its handler
  remove    // It goes on elsewhere.
};
/// It runs while the key is locked, and may use nothing of the `key_memory` but `with_admission` and the remembered requests.
using key_editor = std::function<key_edit(key_record&)>;

/// What messages have done to a key.
struct key_news {
  std::uint32_t failures = 0;
  errc last_error = errc::none;
  bool has_failed_timer = false;
  std::string_view log_event = {};  // about that timer; it may be empty
  std::string reason = {};
  std::vector<wire::KeyHold> waiters = {};  // that have begun to wait while it awaits other keys
};

/// One of `count` parts of all keys, which is a power of two. A key always belongs to the same one.
struct key_slice {
  std::uint32_t index = 0;
  std::uint32_t count = 1;
};

/// The keys of one service in the memory of this node. They have their mailboxes and timers, and need the cluster only to
/// learn which of them may run, and for commits. A function that takes the name of a key does not see a stored one, but for
/// those about waiters.
class key_memory : public interface {
 public:
  /// The reply is `misrouted` unless the key is admitted. This and `edit_in_turn` call `done` after they have returned.
  virtual void call(arriving_call&& arriving, reply_callback done) = 0;
  /// The editor runs on any thread, between two messages and soon. `done` gets false if the key was not admitted, has ended, or
  /// was busy until the deadline.
  virtual void edit_in_turn(const std::string& key, time_point deadline, key_editor edit,
                            std::function<void(bool)> done) = 0;
  /// Returns false if the key is busy. If that is about to move, its waiting sends get little more time.
  virtual bool edit_now(const std::string& key, const key_editor& edit) = 0;
  [[nodiscard]] virtual std::unique_ptr<loaded_key> load(const std::string& key,
                                                         key_load stored) = 0;
  /// `use` must not use this object.
  virtual void with_admission(const std::function<void(key_admission&)>& use) = 0;
  /// Keys that were admitted must ask again.
  virtual void set_rules(key_admission::rules next) = 0;
  /// No call that is made from then on is admitted. That holds also if this process is paused before it can change the rules.
  virtual void admit_calls_until(time_point end) = 0;

  /// All keys end, with the messages that wait or run.
  virtual void clear() = 0;
  /// The same for one key.
  virtual void clear(const std::string& key) = 0;
  /// A key exists also while its first message waits or runs.
  [[nodiscard]] virtual bool exists(const std::string& key) = 0;
  /// `nullopt` if it has no state.
  [[nodiscard]] virtual std::optional<std::uint64_t> version_of(const std::string& key) = 0;
  [[nodiscard]] virtual detail::key_timers timers_of(const std::string& key) = 0;
  /// The requests that a key remembers move with it. Responses take at most half of `max_bytes`.
  virtual void copy_requests(wire::KeyHandover& /*leaving*/, std::size_t /*max_bytes*/) {}
  virtual void add_requests(const wire::KeyHandover& /*arriving*/) {}
  /// Without the stored ones.
  [[nodiscard]] virtual std::size_t size() = 0;
  /// `visit` must not use this object.
  virtual void for_each(key_slice slice, const key_visitor& visit) = 0;

  [[nodiscard]] virtual key_waits waits_at(const std::string& /*key*/) { return {}; }
  /// Fails the call that waits at the key for this request. Returns false if there is none.
  virtual bool reject_waiter(const std::string& /*key*/, const wire::KeyHold& /*waiter*/,
                             const error& /*reason*/) {
    return false;
  }

  /// Since the last time.
  [[nodiscard]] virtual std::map<std::string, key_news> take_news() = 0;
  /// `read` is called soon after a key was wanted, or has got a waiter.
  virtual void call_at_urgent_news(std::function<void()> read) = 0;
};

[[nodiscard]] inline bool is_same_hold(const wire::KeyHold& a, const wire::KeyHold& b) {
  return a.serial() == b.serial() && a.key() == b.key() && a.service() == b.service();
}

[[nodiscard]] inline error moving_key() {
  return {errc::unavailable, "the key is on its way to another node"};
}

[[nodiscard]] inline bool is_failure_of_key(const error& problem) {
  return problem && verdict_on(problem).counts_against != blame::nobody;
}

}  // namespace troupe::cluster
