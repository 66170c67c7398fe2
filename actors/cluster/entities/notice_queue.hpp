#pragma once

#include <deque>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

/// Sends the notices of watches, a bounded number at a time. They are sends that begin no key.
class notice_queue {
 public:
  /// Like `outgoing_sends::start`, in the order of this node's sends.
  using starter = std::function<void(call_request&&)>;

  /// `on_undelivered` is called when the notice of a recorded watch has to come again.
  notice_queue(cluster_parts parts, starter start, std::function<void()> on_undelivered)
      : context_(parts.context),
        members_(parts.members),
        start_(std::move(start)),
        on_undelivered_(std::move(on_undelivered)) {}

  /// `counted` is kept until the notice has ended. With `may_have_row`, the notice ends that row.
  void add(const wire::Watch& watch, const actor_down& down, std::shared_ptr<void> counted,
           bool may_have_row);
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
  std::function<void()> on_undelivered_;
  std::deque<notice> waiting_;
  std::size_t open_ = 0;
};

}  // namespace troupe::cluster
