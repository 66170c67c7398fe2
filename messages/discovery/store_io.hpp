#pragma once

#include <functional>
#include <memory>
#include <variant>

#include "messages/discovery/store.hpp"

namespace troupe {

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
