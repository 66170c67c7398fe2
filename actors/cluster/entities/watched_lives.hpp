#pragma once

#include <deque>
#include <unordered_map>

#include "actors/cluster/calls/incoming_calls.hpp"

namespace troupe::cluster {

/// Tells the members about the watched actors of this node. It does not know who watches: it announces each end to all,
/// and answers those that may have missed one. The `Life` of a key moves with it, so a move is no end.
///
/// An end names the sends that this node has yet to deliver. Each watcher then asks whether those for itself have arrived.
class watched_lives {
 public:
  static constexpr int max_lives_in_order = 256;

  watched_lives(cluster_parts parts, incoming_calls& incoming, outgoing_calls::sender send)
      : parts_(parts), incoming_(incoming), send_(std::move(send)) {}

  /// Executes CHECK_LIVES.
  [[nodiscard]] wire::Reply check(const wire::Call& call);
  void announce_end(const std::string& service, wire::Life ended);
  /// For the ends that are announced. A watch that was moving has missed them, and may ask a later owner of the key.
  void remember(const wire::Life& ended);

 private:
  [[nodiscard]] wire::Life answer(const std::string& service, const wire::Life& question);
  void add_open_sends(wire::Life& ended) const;

  cluster_parts parts_;
  incoming_calls& incoming_;
  outgoing_calls::sender send_;
  std::unordered_map<std::uint64_t, wire::Life> recent_ends_;  // without their keys
  std::deque<std::uint64_t> recent_lives_;                     // the oldest first
};

}  // namespace troupe::cluster
