#pragma once

#include <span>

#include "actors/cluster/service_directory.hpp"

namespace troupe::cluster {

/// Which keys belong to this node. Unlike a `service_placement`, it stays valid when records change.
class key_ownership {
 public:
  key_ownership() = default;
  explicit key_ownership(std::span<const provider> owners);
  [[nodiscard]] bool includes(std::string_view key) const;

 private:
  struct weight {
    std::uint64_t name_hash = 0;
    std::uint32_t capacity = 0;
    bool is_self = false;
  };
  std::vector<weight> owners_;
};

struct lent_key {
  key_state state = {};
  std::uint64_t version = 0;  // counts the changes of the state
  duration busy_time{0};
  duration turn_time{0};  // the usual one
};

/// The request that has a key.
struct key_holder {
  std::uint64_t hold = 0;  // see `KeyHold.serial`; 0 if no request runs
  std::shared_ptr<const wire::KeyHold> awaited_by = {};
};

struct key_summary {
  const std::string& name;
  bool has_state = false;
  std::size_t waiting = 0;
  duration busy_time{0};
};
using key_visitor = std::function<void(const key_summary&)>;

/// What local messages have done to a key.
struct key_news {
  std::uint32_t failures = 0;
  errc last_error = errc::none;
  detail::key_timers timers = {};  // that it has now
};

/// One of `count` parts of all keys, which is a power of two. A key always belongs to the same one.
struct key_slice {
  std::uint32_t index = 0;
  std::uint32_t count = 1;
};

/// The keys of one service in the memory of this node, which serve local messages by themselves. The cluster borrows
/// one for each of its own turns.
class key_lender : public interface {
 public:
  /// Returns `nullopt` if the key is busy: `later` gets it after the messages that wait for it now.
  /// Returns `overloaded` for a new key beyond `max_keys`.
  [[nodiscard]] virtual result<std::optional<lent_key>> borrow(
      const std::string& key, bool ignores_limit, std::function<void(lent_key)> later) = 0;
  /// Without bytes, the key ends.
  virtual void give_back(const std::string& key, lent_key lent, bool was_used) = 0;
  /// All keys end, and all loans are void.
  virtual void clear() = 0;
  /// The same for one key.
  virtual void clear(const std::string& key) = 0;
  /// A key exists also while its first message waits or runs.
  [[nodiscard]] virtual bool exists(const std::string& key) = 0;
  [[nodiscard]] virtual bool has_state(const std::string& key) = 0;
  [[nodiscard]] virtual std::size_t size() = 0;
  /// `visit` must not use the lender.
  virtual void for_each(key_slice slice, const key_visitor& visit) = 0;

  /// Local messages reach the own keys without the cluster if these are open.
  virtual void set_ownership(const key_ownership& /*own*/, bool /*is_open*/, bool /*notes_begun*/) {
  }
  [[nodiscard]] virtual key_holder holder_of(const std::string& /*key*/) { return {}; }
  /// Of the keys that have failed or changed their timers since the last time.
  [[nodiscard]] virtual std::map<std::string, key_news> take_news() { return {}; }
  /// `read` is called when there is news of a timer that is due within a heartbeat interval.
  virtual void call_at_urgent_news(const std::function<void()>& /*read*/) {}
  /// With `notes_begun`: the keys without a state that local messages have reached since the last time.
  [[nodiscard]] virtual std::vector<std::string> take_begun() { return {}; }
};

}  // namespace troupe::cluster
