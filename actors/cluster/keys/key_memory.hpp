#pragma once

#include "actors/cluster/keys/key_admission.hpp"
#include "actors/cluster/keys/key_set.hpp"

namespace troupe::cluster {

/// What a key has between two messages.
struct key_record {
  std::optional<std::string> bytes = {};
  detail::key_timers timers = {};
  std::uint64_t version = 0;  // counts the changes of the state
  std::uint64_t life = 0;     // see `Life`; 0 unless it is watched
};

enum class key_edit : std::uint8_t {
  none,
  change_timers,
  replace,  // The key has arrived with this record.
  erase,    // as by its handler
  remove    // It goes on elsewhere.
};
/// It runs while the key is locked, and may use nothing of the `key_memory` but `with_admission`.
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
/// learn which of them may run.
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
  /// `use` must not use this object.
  virtual void with_admission(const std::function<void(key_admission&)>& use) = 0;
  /// Keys that were admitted must ask again.
  virtual void set_rules(key_admission::rules next) = 0;

  /// All keys end, with the messages that wait or run.
  virtual void clear() = 0;
  /// The same for one key.
  virtual void clear(const std::string& key) = 0;
  /// A key exists also while its first message waits or runs.
  [[nodiscard]] virtual bool exists(const std::string& key) = 0;
  /// `nullopt` if it has no state.
  [[nodiscard]] virtual std::optional<std::uint64_t> version_of(const std::string& key) = 0;
  [[nodiscard]] virtual detail::key_timers timers_of(const std::string& key) = 0;
  [[nodiscard]] virtual std::size_t size() = 0;
  /// `visit` must not use this object.
  virtual void for_each(key_slice slice, const key_visitor& visit) = 0;

  /// See these two of `key_set`.
  [[nodiscard]] virtual key_waits waits_at(const std::string& /*key*/) { return {}; }
  virtual bool reject_waiter(const std::string& /*key*/, const wire::KeyHold& /*waiter*/,
                             const error& /*reason*/) {
    return false;
  }

  /// Since the last time.
  [[nodiscard]] virtual std::map<std::string, key_news> take_news() = 0;
  /// `read` is called soon after a key was wanted, or has got a waiter.
  virtual void call_at_urgent_news(std::function<void()> read) = 0;
};

}  // namespace troupe::cluster
