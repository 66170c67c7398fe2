#pragma once

#include <list>

#include "actors/cluster/calls/outgoing_sends.hpp"

namespace troupe::cluster {

/// The sends that links carry while all goes well.
class linked_sends : public interface {
 public:
  /// Returns true, once, if links have sends for the receiver of this call. They take no more then, and
  /// `send_order::take_over` will follow.
  [[nodiscard]] virtual bool claim(const wire::Call& call) = 0;
  [[nodiscard]] virtual bool empty() const = 0;
};

/// Keeps the sends of this node to each receiver in order, also over retries and moves: a `send_group` begins when
/// the one before it has ended, and a call waits for the groups before it.
///
/// As many groups as a quarter of `cluster.max_calls` may be under way. Their handlers may wait for calls behind other sends, so those
/// sends ignore that limit. `open_messages` bounds the sends that wait.
class send_order {
 public:
  explicit send_order(cluster_parts parts) : parts_(parts), deliveries_(parts) {}

  /// Like `outgoing_calls::start`. A request with sends is one for `outgoing_sends::start`.
  void start(call_request&& request);
  /// For the groups of one receiver that links give up. There is at least one.
  void take_over(std::vector<call_request> groups);
  void follow(linked_sends& links) noexcept { links_ = &links; }
  /// Starts the next send that may leave. Returns false if nothing was to do.
  [[nodiscard]] bool advance();
  void tick() { deliveries_.forget_gone_members(); }
  [[nodiscard]] time_point next_due() const { return deliveries_.next_due(); }
  [[nodiscard]] bool empty() const {
    return receivers_.empty() && (links_ == nullptr || links_->empty());
  }

 private:
  struct address {
    std::string service;
    std::string key;
    std::string member;
    std::uint64_t serial = 0;  // of a send that any of several members may get, and else 0

    auto operator<=>(const address&) const = default;
  };
  struct numbered_send {
    std::uint64_t serial = 0;  // Those that links have given up share one.
    call_request request;
    bool has_sends = true;  // Otherwise it keeps the place of those that links have.
  };
  struct receiver {
    std::list<numbered_send> sends;  // The first one is ready, or under way.
    std::uint64_t last_awaited = 0;  // by a call
  };
  using position = std::map<address, receiver>::iterator;

  [[nodiscard]] bool has_several_receivers(const wire::Call& call) const;
  position keep_place(const wire::Call& call);
  void hold(call_request& request);
  void begin_first(position target);
  void remove_first(position target);

  cluster_parts parts_;
  outgoing_sends deliveries_;
  linked_sends* links_ = nullptr;
  std::map<address, receiver> receivers_;
  std::map<std::uint64_t, position> ready_;  // by the serial of the first send
  std::list<position> ended_;
  std::uint64_t last_serial_ = 0;
};

}  // namespace troupe::cluster
