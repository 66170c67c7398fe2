#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <map>
#include <string>

namespace troupe::detail {

struct key_timer {
  time_point due;
  std::string request;         // serialized
  std::uint32_t attempts = 0;  // on this node
  time_point retry = {};       // after a failure; `time_point::max()` makes it a dead letter
  std::string reason = {};     // of that failure
};

/// The timers of one key by their names. See `key_context::set_timer`.
using key_timers = std::map<std::string, key_timer>;

/// A request that a key sends. See `key_context::send`.
struct key_send {
  std::string service;
  std::string key;
  std::string type;     // the name of the Protobuf message
  std::string request;  // serialized
  bool is_cancellation = false;
};

}  // namespace troupe::detail
