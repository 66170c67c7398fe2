#pragma once

#include <cstdint>
#include <string>

namespace troupe::cluster {

/// A timer or a send of a key, or its dead letter, as operators see it.
struct pending_entry {
  std::string service;
  std::string key;
  std::string id;  // within the key, in ASCII; that of a send changes when it leaves the backlog
  bool is_timer = false;
  bool is_dead = false;
  std::string receiver = {};  // a service; empty for a timer
  std::string receiver_key = {};
  std::string name = {};      // of the timer, or of the type of the send
  std::string request = {};   // serialized
  std::int64_t since_ms = 0;  // when it was sent, is due or was given up; 0 if that is unknown
  std::string reason = {};    // of a recent failure
};

/// The most ids in one order RETRY_WORK or DROP_WORK.
inline constexpr int max_ordered_entries = 64;

}  // namespace troupe::cluster
