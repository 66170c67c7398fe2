#pragma once

#include <string>

#include "actors/cluster/cluster_parts.hpp"

namespace troupe::cluster {

class stored_keys;

/// Finds the stored keys of this node that have work in the near future, and passes them to `deliveries`.
/// It repeats that, because a former owner may add work after the search that follows a change of the owners.
class due_key_search {
 public:
  due_key_search(cluster_parts parts, stored_keys& keys) : parts_(parts), keys_(keys) {}

  /// The next search begins as soon as possible.
  void hurry() noexcept { next_search_ = {}; }
  /// Searches read all timers, until one has found none on an outdated scale of the clock.
  void find_outdated_timers() noexcept {
    expects_outdated_ = true;
    hurry();
  }
  void tick();

 private:
  void read_page();
  void add(due_key found);

  cluster_parts parts_;
  stored_keys& keys_;
  time_point next_search_;
  time_point next_page_;               // `time_point::max()` while one is read
  std::optional<std::string> cursor_;  // during a search
  std::size_t upkeeps_ = 0;            // that it has ordered
  bool reads_all_timers_ = false;      // this search
  bool expects_outdated_ = false;      // for the next one
};

}  // namespace troupe::cluster
