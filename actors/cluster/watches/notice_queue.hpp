#pragma once

#include <deque>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Sends the notices of watches, a bounded number at a time. They are sends that begin no key.
class notice_queue {
 public:
  /// Like `outgoing_sends::start`, in the order of this node's sends.
  using starter = std::function<void(call_request&&)>;

  notice_queue(cluster_context& context, starter start)
      : context_(context), start_(std::move(start)) {}

  /// `counted` is kept until the notice has ended.
  void add(const wire::Watch& watch, const actor_down& down, std::shared_ptr<void> counted);
  /// Sends the next ones, if there is room.
  void advance();
  [[nodiscard]] bool empty() const noexcept { return waiting_.empty() && open_ == 0; }

 private:
  struct notice {
    wire::Call watcher;
    std::string payload;
    std::shared_ptr<void> counted;
  };

  cluster_context& context_;
  starter start_;
  std::deque<notice> waiting_;
  std::size_t open_ = 0;
};

}  // namespace troupe::cluster
