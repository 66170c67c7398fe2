#pragma once

#include <troupe/cache/store_io.hpp>

#include <memory>
#include <string>

// A program that includes this header links the target troupe::redis.

namespace troupe {
struct cache_section;
}  // namespace troupe

namespace troupe::cache {

struct redis_tls {
  bool enabled = false;
  std::string ca_file = {};  // in PEM; it takes the place of the system's CAs
  // For a server that asks for the certificate of its clients, as Redis does by default.
  std::string certificate_file = {};
  std::string key_file = {};
};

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
  std::string key_prefix = "troupe:";  // It should have the version of the stored format.
  std::string user = {};               // of Redis's ACL; empty: its user `default`
  redis_tls tls = {};                  // The server's certificate must list `address`.
};

/// The keys `cache.redis_*` that `cache_section` does not have: `settings.of<redis_settings>()`.
struct redis_settings {
  std::string user;
  bool tls = false;
  std::string ca_file = {};
  std::string certificate_file = {};
  std::string key_file = {};
};

/// The connection that `cache.redis_*` describes. Throws std::runtime_error if a file cannot be used, or if
/// the password would leave this machine without TLS.
[[nodiscard]] redis_options redis_options_of(const cache_section& settings,
                                             const redis_settings& login = {});

/// Returns a `store_io` for a real Redis server. It executes the actions of a `redis_client` with the
/// reader and writer of hiredis on a thread of its own, which waits in poll(), so callers never block.
///
/// It reads the files of TLS for each connection, and throws like `redis_options_of`.
[[nodiscard]] std::unique_ptr<store_io> make_redis_io(redis_options options);

}  // namespace troupe::cache
