#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "actors/cluster/calls/incoming_calls.hpp"
#include "actors/cluster/cluster_parts.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// Finds the recorded watches of the stored keys that this node owns, without loading those keys.
///
/// It reads all watches of the store when the owners have changed, and once more a little later, since a commit of a former
/// owner may have been under way. Otherwise it runs only after a failure, and rarely for the failures that it has not heard of.
class watch_search {
 public:
  /// Gets each watch that is found, also one that it has already. It returns false if it has no room.
  using receiver = std::function<bool(wire::Watch)>;

  watch_search(cluster_parts parts, incoming_calls& incoming, receiver restore)
      : parts_(parts), incoming_(incoming), restore_(std::move(restore)) {}

  void tick();
  /// The store may have a watch that this node lacks.
  void repeat_soon();

 private:
  /// Returns false if this node stores no keys.
  [[nodiscard]] bool review_services();
  void read_page();
  void add(const std::string& row);

  cluster_parts parts_;
  incoming_calls& incoming_;
  receiver restore_;
  std::uint64_t owners_ = 0;  // a hash of all that makes a search necessary
  time_point next_search_;
  time_point next_page_;               // `time_point::max()` while one is read
  std::optional<std::string> cursor_;  // during a search
  duration pause_{0};                  // after the latest page, if that has failed
  bool follows_change_ = false;        // the next search
};

}  // namespace troupe::cluster
