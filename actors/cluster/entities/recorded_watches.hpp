#pragma once

#include <troupe/error.hpp>

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "actors/cluster/cluster_context.hpp"
#include "messages/cluster.pb.h"

namespace troupe::cluster {

/// The watches that one stored key has set, while this node has claimed it. Each has a row, so a change costs the same
/// however many there are, and release 0.7.0 neither reads nor rewrites them.
///
/// The rows say which notices are due. The `watch_table` only has copies, which may be stale or doubled: a notice without
/// its row is dropped, and one that runs deletes its row in its own commit.
class recorded_watches {
 public:
  recorded_watches() = default;
  /// Takes the rows that a claim has read.
  explicit recorded_watches(const key_rows& rows);

  /// Adds the watch, or removes those that it `cancels`.
  void apply(const wire::Watch& change);
  /// Writes its row again, if it still has one.
  void update(const wire::Watch& watch);
  /// Takes a result of `watch_row`. An empty text names none.
  void remove(const std::string& row);
  void clear();
  /// Puts the changes into the write. Very many removals take several writes.
  void save(store_request& write);

  [[nodiscard]] bool contains(const std::string& row) const { return names_.contains(row); }
  [[nodiscard]] bool empty() const noexcept { return names_.empty(); }
  [[nodiscard]] bool has_changes() const noexcept { return !written_.empty() || !deleted_.empty(); }
  /// An estimate of its memory.
  [[nodiscard]] std::size_t bytes() const noexcept;

 private:
  std::set<std::string> names_;
  key_rows written_;  // These two wait for the next write.
  std::vector<std::string> deleted_;
};

/// Whether a notice with this outcome has been delivered. After any other, a recorded watch gives it again.
[[nodiscard]] bool ends_watch(const error& outcome);

}  // namespace troupe::cluster
