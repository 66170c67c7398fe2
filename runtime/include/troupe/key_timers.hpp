#pragma once

#include <troupe/ids.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::detail {

struct key_timer {
  time_point due;
  std::string request;         // serialized
  std::uint32_t attempts = 0;  // on this node
  time_point retry = {};       // after a failure; `time_point::max()` makes it a dead letter
  std::string reason = {};     // of that failure
  std::shared_ptr<const void> message = {};  // in place of `request`, if the key stays on its node
  duration period{0};                        // 0: it rings once
};

/// The timers of one key by their names. See `key_context::set_timer`.
using key_timers = std::map<std::string, key_timer>;

/// For a timer whose request begins: it ends, or is due at its next period after `now`.
inline void pass_timer(key_timers& timers, const std::string& name, time_point now) {
  const auto found = timers.find(name);
  if (found == timers.end()) return;
  key_timer& timer = found->second;
  if (timer.period <= duration{0}) return void(timers.erase(found));
  timer.due += timer.period * (1 + std::max(now - timer.due, duration{0}) / timer.period);
  timer.attempts = 0;
  timer.retry = {};
  timer.reason.clear();
}

/// A request that a key sends. See `key_context::send`.
struct key_send {
  std::string service;
  std::string key;
  std::string type;     // the name of the Protobuf message
  std::string request;  // serialized
  bool is_cancellation = false;
};

struct turn_output;

/// What one key of a keyed service has between two requests.
struct key_state {
  std::optional<std::string> bytes = {};  // `nullopt` for a new key, and without `save`
  std::shared_ptr<void> worker = {};      // If it is null, a worker is made from the bytes.
  key_timers timers = {};
  bool is_erased = false;            // in a response: the key shall have nothing from now on
  std::vector<key_send> sends = {};  // in a response
  bool is_unchanged = false;   // in a response: the worker saves what it did before the request
  bool was_only_read = false;  // in a response: its handler is `const`
  std::shared_ptr<turn_output> output = {};  // in a response: what takes effect with the state
};

}  // namespace troupe::detail
