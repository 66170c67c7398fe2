#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "messages/discovery/store_io.hpp"

namespace troupe::cache {

struct redis_options {
  std::string address = "127.0.0.1";
  std::uint16_t port = 6379;
  std::string password;  // empty: no AUTH is sent
  // Time for connecting, until Redis has answered the first PING.
  duration connect_timeout = std::chrono::seconds(1);
  // Pause before reconnecting. It doubles with each failed attempt, up to `reconnect_max`.
  duration reconnect_base = std::chrono::milliseconds(50);
  duration reconnect_max = std::chrono::seconds(2);
  // A longer reply is invalid: the connection is closed.
  std::uint64_t reply_limit_bytes = 4ULL << 20U;
};

/// Returns a `store_io` for a real Redis server, version 4 or later (RESP2). It uses the
/// reader and writer of hiredis on a thread of its own, which waits in poll(), so callers never
/// block. Keys are "troupe:<format>:<model>:<key>", with model and key in hexadecimal. A get sends
/// GET and PTTL, a put sends SET with PX, and a forget sends SCAN and UNLINK step by step.
///
/// The connection is not encrypted: use it on loopback and private networks only.
[[nodiscard]] std::unique_ptr<store_io> make_redis_io(redis_options options);

}  // namespace troupe::cache
