#pragma once

#include <list>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Keeps the sends of this node to each receiver in order, also over retries and moves: one leaves when the one before
/// it has its reply, and a call waits for the sends before it. The time of a send begins when it leaves.
///
/// A quarter of `cluster.max_calls` may be under way. Their handlers may wait for calls behind other sends, so those
/// sends ignore that limit. `open_messages` bounds the sends that wait.
class send_order {
 public:
  explicit send_order(cluster_parts parts) : parts_(parts) {}

  /// Like `outgoing_calls::start`. A send has its time in `Call.remaining_ns`.
  void start(call_request&& request);
  /// Starts the next send that may leave. Returns false if nothing was to do.
  [[nodiscard]] bool advance();
  [[nodiscard]] bool empty() const noexcept { return receivers_.empty(); }

 private:
  struct address {
    std::string service;
    std::string key;
    std::string member;
    std::uint64_t serial = 0;  // of a send that any of several members may get, and else 0

    auto operator<=>(const address&) const = default;
  };
  struct numbered_send {
    std::uint64_t serial = 0;
    call_request request;
  };
  struct receiver {
    std::list<numbered_send> sends;  // The first one is ready, or under way.
    std::uint64_t last_awaited = 0;  // by a call
  };
  using position = std::map<address, receiver>::iterator;

  [[nodiscard]] bool has_several_receivers(const wire::Call& call) const;
  void hold(call_request& request);
  void begin_first(position target);
  void remove_first(position target);

  cluster_parts parts_;
  std::map<address, receiver> receivers_;
  std::map<std::uint64_t, position> ready_;  // by the serial of the first send
  std::list<position> ended_;
  std::uint64_t last_serial_ = 0;
};

}  // namespace troupe::cluster
