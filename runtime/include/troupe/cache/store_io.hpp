#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include <troupe/ids.hpp>

namespace troupe {

/// Reads the bytes under a key from a store that several nodes share. The response is a
/// `store_value`, or an error if the store does not answer in time, cannot be reached, or is
/// blocked by its breaker.
struct store_get {
  content_hash key;
  std::uint64_t model_version = 0;
};

/// The bytes under a key, or null if there are none. They come from outside the process, so they
/// must be validated. `ttl` is the time for which the store will still keep them.
struct store_value {
  std::shared_ptr<const std::string> bytes = {};
  duration ttl{0};
};

/// Stores bytes for the time `ttl`. There is no response: if the store does not accept them, they
/// are lost.
struct store_put {
  content_hash key;
  std::uint64_t model_version = 0;
  std::shared_ptr<const std::string> bytes;
  duration ttl{0};
};

/// Removes the results of one model version from the store. `nullopt` means all model versions.
struct store_forget {
  std::optional<std::uint64_t> model_version;
  std::optional<content_hash> key = {};  // only this one; it needs a model version
};

/// A message from the store's I/O to the actor that uses it.
struct store_reply {
  enum class kind : std::uint8_t {
    value,     // reply to a get; `bytes` is null if the key does not exist
    done,      // reply to a put or forget
    rejected,  // the store returned an error or an unexpected reply
    lost,      // there is no connection, or it broke before the reply
    up,        // connected and authenticated; belongs to no call
    down       // disconnected, see `reason`; belongs to no call
  };

  std::uint64_t call = 0;
  kind type = kind::lost;
  std::shared_ptr<const std::string> bytes = {};
  duration ttl{0};
  std::string reason = {};
};

/// The connection to a store outside the process, for the one actor that uses it. Every call gets
/// at most one reply, and later calls may overtake a `store_forget`. The connection is restored
/// automatically; `up` and `down` report its state. Calls that are open at `down` are lost, and
/// need not get a reply.
///
/// No function blocks. `on_reply` may be called on any thread, but not after `stop` has returned.
class store_io {
 public:
  using command = std::variant<store_get, store_put, store_forget>;

  store_io() = default;
  store_io(const store_io&) = delete;
  store_io& operator=(const store_io&) = delete;
  virtual ~store_io() = default;

  virtual void start(std::function<void(store_reply)> on_reply) = 0;
  virtual void submit(std::uint64_t call, command request) = 0;
  /// Closes a connection that does not work any more and opens a new one.
  virtual void drop() = 0;
  virtual void stop() = 0;
};

/// Creates the connection for one incarnation of the actor that uses it.
using store_io_factory = std::function<std::unique_ptr<store_io>()>;

}  // namespace troupe
