#pragma once

#include <deque>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Sends the notices of watches, a bounded number at a time. They are sends that begin no key.
class notice_queue {
 public:
  /// Like `outgoing_sends::start`, in the order of this node's sends.
  using starter = std::function<void(call_request&&)>;

  notice_queue(cluster_parts parts, starter start)
      : context_(parts.context), members_(parts.members), start_(std::move(start)) {}

  /// `counted` is kept until the notice has ended.
  void add(const wire::Watch& watch, const actor_down& down, std::shared_ptr<void> counted);
  /// Sends the next ones, if there is room.
  void advance();
  /// While this node is down, its keys have other owners, who lack their states. Notices wait for its return.
  [[nodiscard]] bool is_held() const;
  [[nodiscard]] bool empty() const noexcept { return waiting_.empty() && open_ == 0; }

 private:
  struct notice {
    wire::Call watcher;
    std::string payload;
    std::shared_ptr<void> counted;
  };

  cluster_context& context_;
  const membership& members_;
  starter start_;
  std::deque<notice> waiting_;
  std::size_t open_ = 0;
};

}  // namespace troupe::cluster
