#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <troupe/cache/redis_io.hpp>

namespace troupe::cache {

/// The name of a command, followed by its arguments.
using redis_command = std::vector<std::string>;

/// A reply of Redis in RESP2.
struct redis_reply {
  enum class kind : std::uint8_t { nil, status, error, string, integer, array };

  kind type = kind::nil;
  std::string text = {};  // of a status, an error or a string
  std::int64_t integer = 0;
  std::vector<redis_reply> elements = {};
};

/// Decides what is sent to Redis (version 4 or later), what its replies mean, and when to connect.
/// It has no socket and no clock: the caller reports each event, and then executes what
/// `next_action` returns, in that order.
///
///     disconnected ── the pause is over ──► handshake ── PONG ──► ready
///          ▲                                    │                   │
///          └──── another reply, timeout, error ─┴──── drop, error ──┘
///
/// Keys are "<prefix><model>:<key>", with model and key in hexadecimal. A get sends GET and
/// PTTL, a put sends SET with PX, and a forget sends UNLINK, after SCAN for many. Calls are lost
/// unless the client is ready. Those that are open at a disconnect get no reply besides `down`.
///
/// Some errors concern the server and not the call: it is a replica, for example after a failover, or a
/// part of a Redis Cluster. They end the connection, and each later handshake tries a write first.
class redis_client {
 public:
  struct open_socket {};
  struct close_socket {};
  /// A `redis_command` is for the socket, and a `store_reply` is for the user of the `store_io`.
  using action = std::variant<open_socket, close_socket, redis_command, store_reply>;

  explicit redis_client(redis_options options) : options_(std::move(options)) {}

  /// Connects if the pause is over, and ends a handshake that has taken too long.
  void tick(time_point now);
  void submit(std::uint64_t call, const store_io::command& request);
  void handle_reply(redis_reply reply, time_point now);
  /// The caller holds this many bytes of a reply that is not complete yet.
  void handle_partial_reply(std::uint64_t bytes, time_point now);
  /// Gives up a connection that does not work any more. Without a connection it does nothing.
  void drop(time_point now) { disconnect("it does not answer", now); }
  /// The same for a socket that has failed, or that could not be opened.
  void disconnect(const std::string& reason, time_point now);

  [[nodiscard]] std::optional<action> next_action();
  /// The time of the next `tick`. A client that is ready needs none.
  [[nodiscard]] std::optional<time_point> next_due() const;
  [[nodiscard]] std::size_t open_calls() const noexcept { return calls_.size(); }

 private:
  enum class phase : std::uint8_t { disconnected, handshake, ready };
  enum class step : std::uint8_t {
    auth,
    trial_write,
    first_ping,
    get,
    pttl,
    set,
    scan,
    unlink,
    last_ping
  };

  /// A call whose replies from Redis have not all arrived.
  struct open_call {
    std::shared_ptr<const std::string> bytes = {};  // for a get: the value, once it has arrived
    std::string pattern = {};                       // for a forget: the keys to delete
    std::optional<std::string> failure = {};        // the first reason
    bool has_unlinked = false;
  };
  struct expected_reply {
    step command = step::auth;
    std::uint64_t call = 0;
  };

  [[nodiscard]] std::string key_prefix(std::optional<std::uint64_t> model_version) const;
  [[nodiscard]] std::string redis_key(std::uint64_t model_version, const content_hash& key) const;
  void connect(time_point now);
  void send(expected_reply expected, redis_command command);
  void scan(std::uint64_t call, std::string cursor);
  void finish(store_reply reply);
  void fail(std::uint64_t call, const redis_reply& reply);
  void conclude(store_reply reply);
  void handle_auth(const redis_reply& reply, time_point now);
  void handle_first_ping(const redis_reply& reply, time_point now);
  void handle_value(std::uint64_t call, redis_reply reply);
  void handle_ttl(std::uint64_t call, const redis_reply& reply);
  void handle_scan(std::uint64_t call, redis_reply reply);

  redis_options options_;
  phase phase_ = phase::disconnected;
  time_point due_ = time_point::min();  // the end of the pause or of the handshake
  std::uint32_t connect_attempts_ = 0;
  std::string auth_error_;
  bool doubts_server_ = false;  // it has been unusable before
  std::map<std::uint64_t, open_call> calls_;
  std::deque<expected_reply> expected_replies_;  // in the order of the commands
  std::deque<action> actions_;
};

}  // namespace troupe::cache
