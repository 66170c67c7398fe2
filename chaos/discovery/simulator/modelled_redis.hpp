#pragma once

#include <map>
#include <string>
#include <utility>

#include "runtime/redis/redis_client.hpp"

namespace troupe::chaos {

/// A model of the commands of a Redis server. The caller passes the time and carries the replies.
/// Like a server that other programs use too, it needs several steps for a SCAN, and some of them
/// find nothing.
class modelled_redis {
 public:
  /// A SCAN takes as long as if the server had `scan_slots` keys. An empty password is not needed.
  modelled_redis(std::string password, std::uint64_t scan_slots)
      : password_(std::move(password)), scan_slots_(scan_slots) {}

  /// `is_authenticated` belongs to the connection, and is false for a new one.
  [[nodiscard]] cache::redis_reply execute(const cache::redis_command& command,
                                           bool& is_authenticated, time_point now);

  [[nodiscard]] static cache::redis_reply error_reply(std::string text) {
    return {.type = cache::redis_reply::kind::error, .text = std::move(text)};
  }

 private:
  struct entry {
    std::string value;
    time_point expires;
  };
  using slot_and_key = std::pair<std::uint64_t, std::string>;

  [[nodiscard]] slot_and_key locate(const std::string& key) const;
  [[nodiscard]] const entry* find(const std::string& key, time_point now) const;
  [[nodiscard]] cache::redis_reply scan(const cache::redis_command& command, time_point now) const;

  std::string password_;
  std::uint64_t scan_slots_;
  std::map<slot_and_key, entry> entries_;
};

}  // namespace troupe::chaos
