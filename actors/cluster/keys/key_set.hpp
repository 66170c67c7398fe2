#pragma once

#include <string>
#include <vector>

#include "actors/cluster/keys/pending_entry.hpp"
#include "actors/cluster/replies.hpp"

namespace troupe::cluster {

class key_troubles;

/// The request that has a key, and the requests that wait for it or for the key.
struct key_waits {
  std::uint64_t hold = 0;  // see `KeyHold.serial`; 0 if no request runs
  std::vector<wire::KeyHold> waiters = {};
};

struct key_summary {
  const std::string& name;
  bool has_state = false;
  std::size_t waiting = 0;
  duration busy_time{0};
  const detail::key_timers* timers = nullptr;  // null if it has none
};
using key_visitor = std::function<void(const key_summary&)>;

/// The keys of one service on this node, in memory or stored, as orders and operators see them.
class key_set : public interface {
 public:
  using work_filter = std::function<bool(const pending_entry&, bool is_stored)>;

  /// For a message, a handover, or an order about the key of the call. May call `done` before it returns.
  virtual void submit(arriving_call&& arriving, reply_callback done) = 0;
  /// For an erasure. A key in memory drops the chosen timers, and a stored key with chosen work is read anew.
  /// This and the next call `done` when they have visited each key that is there all the time, which may be at once.
  virtual void forget_work(const work_filter& is_chosen, std::function<void()> done) = 0;
  virtual void scan(key_visitor visit, std::function<void()> done) = 0;

  [[nodiscard]] virtual key_waits waits_at(const std::string& key) = 0;
  /// Fails the call that waits at the key for this request. Returns false if there is none.
  virtual bool reject_waiter(const std::string& key, const wire::KeyHold& waiter,
                             const error& reason) = 0;
  [[nodiscard]] virtual key_troubles& troubles() = 0;
};

[[nodiscard]] inline bool is_same_hold(const wire::KeyHold& a, const wire::KeyHold& b) {
  return a.serial() == b.serial() && a.key() == b.key() && a.service() == b.service();
}

[[nodiscard]] inline error moving_key() {
  return {errc::unavailable, "the key is on its way to another node"};
}

/// Executes LIST_KEYS.
void list_keys_of(key_set& keys, const wire::Call& call, reply_callback done);

/// The keys that a handover brings. Older releases send one in a call.
[[nodiscard]] std::vector<wire::KeyHandover> take_handovers(wire::Call& call);

}  // namespace troupe::cluster
